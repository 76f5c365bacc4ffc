package mysql

import (
	"cmp"
	"context"
	"database/sql"
	"net/netip"
	"os"
	"testing"

	"github.com/go-sql-driver/mysql"

	"eucad/api/rds/engine"
	"eucad/api/rds/engine/enginetest"
	"eucad/scripts/tier"
)

// packName can be changed to test the other major version.
var packName = cmp.Or(os.Getenv("EUCAD_TEST_MYSQL_PACK"), "mysql8.0")

type client struct {
	db   *sql.DB
	conn *sql.Conn
}

func (c client) Close() {
	c.conn.Close()
	c.db.Close()
}

func (c client) Exec(ctx context.Context, statement string) error {
	_, err := c.conn.ExecContext(ctx, statement)
	return err
}

func (c client) Query(ctx context.Context, statement string) (column []string, _ error) {
	rows, err := c.conn.QueryContext(ctx, statement)
	if err != nil {
		return nil, err
	}
	names, _ := rows.Columns()
	all, err := readRows(rows)
	for _, r := range all {
		column = append(column, r[names[0]])
	}
	return column, err
}

func login(ctx context.Context, to netip.AddrPort, user, password, database, tls string) (client, error) {
	c := mysql.NewConfig()
	c.Net, c.Addr, c.User, c.Passwd, c.DBName = "tcp", to.String(), user, password, database
	c.TLSConfig, c.Logger = tls, &mysql.NopLogger{}
	connector, err := mysql.NewConnector(c)
	if err != nil {
		return client{}, err
	}
	db := sql.OpenDB(connector)
	conn, err := db.Conn(ctx)
	if err != nil {
		db.Close()
	}
	return client{db, conn}, err
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestEngine(t *testing.T) {
	tier.Require(t, tier.Databases)
	suite := enginetest.Suite{
		New:  func(h engine.Host) (engine.Engine, error) { return New(h) },
		Pack: enginetest.Unpack(t, packName),
		Connect: func(ctx context.Context, to netip.AddrPort, user, password, database string) (enginetest.Client, error) {
			return login(ctx, to, user, password, database, "skip-verify")
		},
		Parameter: "innodb_lock_wait_timeout", Value: "1000", Show: "SELECT @@innodb_lock_wait_timeout",
	}
	suite.Run(t)
}
