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

// admin returns the supervisor's session.
func admin(s *enginetest.Server) session { return s.Engine.(*Engine).server.Load().admin }

func connect(t *testing.T, s *enginetest.Server) enginetest.Client {
	t.Helper()
	c, err := s.Login()
	check(t, err)
	t.Cleanup(c.Close)
	return c
}

func execAll(t *testing.T, c enginetest.Client, statements ...string) {
	t.Helper()
	for _, statement := range statements {
		if err := c.Exec(t.Context(), statement); err != nil {
			t.Fatalf("%s: %v", statement, err)
		}
	}
}

func expect(t *testing.T, s *enginetest.Server, query, want string) {
	t.Helper()
	if got := s.Query(query); got != want {
		t.Errorf("%s: %s = %q, want %q", s.Settings.Server, query, got, want)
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
	for name, test := range map[string]func(*testing.T, enginetest.Suite){
		"MasterUser": testMasterUser, "ParameterTable": testParameterTable, "FirstStart": testFirstStart,
		"HostileParameters": testHostileParameters, "ReplayEvents": testReplayEvents, "Promotion": testPromotion,
		"Retention": testRetention, "Load": testLoad,
	} {
		t.Run(name, func(t *testing.T) { test(t, suite) })
	}
}
