// Package postgres connects the store and the object index to PostgreSQL, and decides there
// which front end may write.
//
// One row names the leader and numbers its term (leader.go). Every write transaction first locks
// a row of the same term (term.go), so a former leader writes nothing once a takeover has committed.
package postgres

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"eucad/store/base/platform"
	"eucad/store/base/textfile"
)

// A Schema holds the tables of one writer.
type Schema string

// The schemas in a cloud's database.
const (
	Control Schema = "eucad" // who leads
	Store   Schema = "eucad_store"
	Objects Schema = "eucad_objects"

	// store/traffic creates these when it first needs them.
	Messages  Schema = "eucad_messages"
	Telemetry Schema = "eucad_telemetry"
)

const (
	oldestVersion = 14 // of PostgreSQL, which the store's schema needs

	// connectTimeout is per host, and short so that a dead one leaves time for the next.
	connectTimeout = 2 * time.Second

	// deadPeerTimeout ends a connection whose server has stopped acknowledging packets.
	deadPeerTimeout = 10 * time.Second
)

// A Database says how to reach a cloud's database. It holds no connection.
type Database struct {
	url     string
	config  *pgconn.Config
	servers *serverList
}

// Parse reads a URL in libpq's form, which may list several hosts. The password is the first line of
// passwordFile; without that, it comes from PGPASSWORD, PGPASSFILE or ~/.pgpass.
func Parse(rawURL, passwordFile string) (*Database, error) {
	// No message repeats a URL before it is known to hold no password.
	scheme, rest, _ := strings.Cut(rawURL, "://")
	if scheme != "postgres" && scheme != "postgresql" {
		return nil, errors.New("the database must be a URL such as postgres://eucad@db1,db2,db3/eucad")
	}
	if hasPassword(rest) {
		return nil, errors.New("the database URL holds a password, which other users could read in the process list; " +
			"use --database-password-file, PGPASSWORD or PGPASSFILE")
	}
	config, err := pgconn.ParseConfig(withPassfile(rawURL))
	if err != nil {
		return nil, fmt.Errorf("the database URL: %w", err)
	}
	if passwordFile != "" {
		f, err := textfile.Read(passwordFile)
		if err != nil {
			return nil, fmt.Errorf("read the database password: %w", err)
		}
		if config.Password, _, _ = strings.Cut(f.Text, "\n"); config.Password == "" {
			return nil, fmt.Errorf("the first line of %s must be the database password, and is empty", passwordFile)
		}
	}
	if config.ConnectTimeout == 0 {
		config.ConnectTimeout = connectTimeout
	}
	config.DialFunc = dialer.DialContext
	servers := newServerList(config)
	if !namesSSLMode(rawURL) {
		servers.verifyRemote()
	}
	return &Database{url: rawURL, config: config, servers: servers}, nil
}

// checkServer refuses an old server, a standby, and a database that is not in UTF-8. There one row with a character
// outside ASCII could fail every statement that reads the JSON of its table.
func checkServer(ctx context.Context, c *pgconn.PgConn) error {
	if encoding := c.ParameterStatus("server_encoding"); encoding != "UTF8" {
		return fmt.Errorf("the database has the encoding %s; create it with ENCODING 'UTF8' TEMPLATE template0", encoding)
	}
	version, major := c.ParameterStatus("server_version"), 0
	if _, err := fmt.Sscanf(version, "%d", &major); err == nil && major < oldestVersion {
		return fmt.Errorf("the server runs PostgreSQL %s; upgrade it to %d or later", version, oldestVersion)
	}
	return pgconn.ValidateConnectTargetSessionAttrsReadWrite(ctx, c)
}

// hasPassword reports whether the part of a URL after its scheme holds a password.
func hasPassword(rest string) bool {
	if at := strings.LastIndex(rest, "@"); at >= 0 && strings.Contains(rest[:at], ":") {
		return true
	}
	_, query, _ := strings.Cut(rest, "?")
	for pair := range strings.SplitSeq(query, "&") {
		name, _, _ := strings.Cut(pair, "=")
		if name, _ = url.QueryUnescape(name); strings.HasSuffix(name, "password") {
			return true
		}
	}
	return false
}

var dialer = &net.Dialer{
	KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: 5 * time.Second, Interval: time.Second},
	Control: func(network, _ string, raw syscall.RawConn) (err error) {
		if network == "unix" {
			return nil
		}
		control := raw.Control(func(fd uintptr) {
			err = platform.SetAckTimeout(int(fd), deadPeerTimeout)
		})
		return errors.Join(control, err)
	},
}

// String returns the URL, which holds no password.
func (d *Database) String() string { return d.url }

// Through returns the same database, reached through connections that wrap returns.
func (d *Database) Through(wrap func(net.Conn) (net.Conn, error)) *Database {
	config := d.config.Copy()
	config.DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := d.config.DialFunc(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return wrap(c)
	}
	return &Database{url: d.url, config: config, servers: d.servers}
}

// A sessionConfig says where a session connects, and with which settings.
type sessionConfig struct {
	*pgconn.Config
	servers  *serverList
	settings map[string]string
}

// sessionConfig returns the settings of a session that works in a schema.
func (d *Database) sessionConfig(schema Schema, settings map[string]string) sessionConfig {
	config := d.config.Copy()
	maps.Copy(config.RuntimeParams, map[string]string{"application_name": "eucad", "client_encoding": "UTF8"})
	all := map[string]string{
		"search_path": string(schema),
		// Whatever the site's defaults are, a commit is durable and is never cut short.
		"synchronous_commit": "on", "statement_timeout": "0", "default_transaction_isolation": "read committed",
		"jit": "off", // every statement is short
		// A writer that loses its session ends the term, and json_document has backslashes in its literals.
		"idle_session_timeout": "0", "standard_conforming_strings": "on",
		// By default the server keeps a session that a network outage has cut for two hours, and runs out of connections.
		"tcp_keepalives_idle": "5", "tcp_keepalives_interval": "1", "tcp_keepalives_count": "5",
		"tcp_user_timeout": deadPeerTimeout.String(),
	}
	if schema == Store || schema == Messages || schema == Telemetry {
		// Their statements are written for SQLite's way of running them: nested loops over indexes. A plan is made once,
		// and must still be good when a table that was empty has grown.
		maps.Copy(all, map[string]string{
			"plan_cache_mode": "force_generic_plan", "enable_seqscan": "off", "enable_bitmapscan": "off",
			"enable_hashjoin": "off", "enable_mergejoin": "off", "max_parallel_workers_per_gather": "0",
		})
	}
	maps.Copy(all, settings)
	return sessionConfig{config, d.servers, all}
}
