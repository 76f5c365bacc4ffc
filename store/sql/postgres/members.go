package postgres

import (
	"context"
	"net"
	"net/netip"
	"time"
)

// membersSchema is created by the first front end that registers, which may be before the first takeover.
const membersSchema = `
SELECT pg_advisory_xact_lock(8773);
CREATE SCHEMA IF NOT EXISTS eucad;
CREATE TABLE IF NOT EXISTS eucad.front_end (
	name    text COLLATE "C" PRIMARY KEY,
	address text NOT NULL,
	api     text NOT NULL,
	version text NOT NULL,
	problem text NOT NULL,
	stopped boolean NOT NULL,
	beats   bigint NOT NULL,
	seen    timestamptz NOT NULL
);
`

// A Member is the registration of a front end. It decides nothing about who may write.
type Member struct {
	Name    string
	Address string // of its peer API; "" if it has none
	API     string // where guests reach its API; "" if they cannot
	Version string
	Problem string // why it cannot lead
	Stopped bool

	Beats int64         // changes with each Register
	Age   time.Duration // since the last Register, by the server's clock
}

// Register adds or renews a front end's registration. It does not wait for the disk or for a standby server: a
// registration that is lost is repeated a second later.
func (e *Election) Register(ctx context.Context, m Member) error {
	return e.with(ctx, func(c *Conn) error {
		register := func() error {
			return c.Exec(`INSERT INTO front_end (name, address, api, version, problem, stopped, beats, seen)
				SELECT ?, ?, ?, ?, ?, ?, 0, now() FROM set_config('synchronous_commit', 'off', true)
				ON CONFLICT (name) DO UPDATE SET address = excluded.address, api = excluded.api,
					version = excluded.version, problem = excluded.problem, stopped = excluded.stopped,
					beats = front_end.beats + 1, seen = excluded.seen`,
				m.Name, m.Address, m.API, m.Version, m.Problem, m.Stopped)
		}
		if err := register(); Code(err) != undefinedTable {
			return err
		}
		if err := c.transaction(func() error { return c.Script(membersSchema) }); err != nil {
			return err
		}
		return register()
	})
}

// Members returns the registered front ends, by name.
func (e *Election) Members(ctx context.Context) (all []Member, err error) {
	err = e.with(ctx, func(c *Conn) error {
		rows, err := c.Query(`SELECT name, address, api, version, problem, stopped, beats,
			(extract(epoch FROM now() - seen) * 1000)::bigint FROM front_end ORDER BY name`)
		if err != nil {
			return err
		}
		defer rows.Close()
		for rows.Next() {
			var m Member
			var ageMS int64
			if err := rows.Scan(&m.Name, &m.Address, &m.API, &m.Version, &m.Problem, &m.Stopped, &m.Beats, &ageMS); err != nil {
				return err
			}
			m.Age = time.Duration(max(ageMS, 0)) * time.Millisecond
			all = append(all, m)
		}
		return rows.Err()
	})
	if Code(err) == undefinedTable {
		return nil, nil
	}
	return all, err
}

// Unregister deletes a front end's registration, if it has one.
func (e *Election) Unregister(ctx context.Context, name string) error {
	return e.with(ctx, func(c *Conn) error { return c.Exec(`DELETE FROM front_end WHERE name = ?`, name) })
}

// LocalAddr returns the address from which e is connected to the server. It is zero unless that is by TCP.
func (e *Election) LocalAddr() netip.Addr {
	if e.conn == nil || e.conn.session == nil {
		return netip.Addr{}
	}
	at, _ := e.conn.session.pg.Conn().LocalAddr().(*net.TCPAddr)
	return at.AddrPort().Addr().Unmap()
}
