// Package rdstest has the clients with which tests use databases, and checks what they have seen.
package rdstest

import (
	"context"
	"crypto/tls"
	"database/sql"
	"net"
	"net/netip"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
)

// A Login is what a client needs besides an address.
type Login struct {
	Engine                   string // as in the API
	User, Password, Database string
	TLS                      *tls.Config
	Dial                     func(ctx context.Context, network, address string) (net.Conn, error)
}

// IsMySQL tells the two dialects apart.
func (l Login) IsMySQL() bool { return strings.Contains(l.Engine, "mysql") }

// A Conn is one session.
type Conn struct {
	postgres *pgconn.PgConn
	mysql    *sql.DB
}

// Connect logs in.
func (l Login) Connect(ctx context.Context, to netip.AddrPort) (*Conn, error) {
	if l.IsMySQL() {
		config := mysql.NewConfig()
		config.Net, config.Addr, config.DialFunc, config.TLS = "tcp", to.String(), l.Dial, l.TLS
		config.User, config.Passwd, config.DBName, config.Logger = l.User, l.Password, l.Database, &mysql.NopLogger{}
		connector, err := mysql.NewConnector(config)
		if err != nil {
			return nil, err
		}
		c := &Conn{mysql: sql.OpenDB(connector)}
		c.mysql.SetMaxOpenConns(1)
		if err := c.mysql.PingContext(ctx); err != nil {
			c.Close()
			return nil, err
		}
		return c, nil
	}
	config, err := pgconn.ParseConfig("sslmode=disable")
	if err != nil {
		return nil, err
	}
	config.Host, config.Port, config.TLSConfig, config.DialFunc = to.Addr().String(), to.Port(), l.TLS, l.Dial
	config.User, config.Password, config.Database = l.User, l.Password, l.Database
	c, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return nil, err
	}
	return &Conn{postgres: c}, nil
}

// Query runs a statement, and returns the first column of each row.
func (c *Conn) Query(ctx context.Context, statement string) (column []string, _ error) {
	if c.postgres != nil {
		results, err := c.postgres.Exec(ctx, statement).ReadAll()
		for _, result := range results {
			for _, row := range result.Rows {
				column = append(column, string(row[0]))
			}
		}
		return column, err
	}
	rows, err := c.mysql.QueryContext(ctx, statement)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var value sql.NullString
		if err := rows.Scan(&value); err != nil {
			return nil, err
		}
		column = append(column, value.String)
	}
	return column, rows.Err()
}

// Close ends the session. c may be nil.
func (c *Conn) Close() {
	switch {
	case c == nil:
	case c.postgres != nil:
		c.postgres.Conn().Close()
	default:
		c.mysql.Close()
	}
}
