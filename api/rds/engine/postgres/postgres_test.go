package postgres

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"os"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"eucad/api/rds/engine"
	"eucad/api/rds/engine/enginetest"
	"eucad/scripts/tier"
)

// packName can be changed to test another major version.
var packName = cmp.Or(os.Getenv("EUCAD_TEST_PACK"), "postgres17")

type client struct{ *pgconn.PgConn }

func (c client) Close() { c.PgConn.Close(context.Background()) }

func (c client) Exec(ctx context.Context, sql string) error { return c.PgConn.Exec(ctx, sql).Close() }

func (c client) Query(ctx context.Context, sql string) (column []string, err error) {
	rows, err := readRows(c.PgConn.Exec(ctx, sql))
	for _, row := range rows {
		column = append(column, row[0])
	}
	return column, err
}

func login(ctx context.Context, to netip.AddrPort, user, password, database, options string) (client, error) {
	c, err := pgconn.ParseConfig(fmt.Sprintf("host=%s port=%d sslmode=require %s", to.Addr(), to.Port(), options))
	if err != nil {
		return client{}, err
	}
	c.User, c.Password, c.Database = user, password, database
	conn, err := pgconn.ConnectConfig(ctx, c)
	return client{conn}, err
}

func suite(t *testing.T) enginetest.Suite {
	return enginetest.Suite{
		New:  func(h engine.Host) (engine.Engine, error) { return New(h) },
		Pack: enginetest.Unpack(t, packName),
		Connect: func(ctx context.Context, to netip.AddrPort, user, password, database string) (enginetest.Client, error) {
			return login(ctx, to, user, password, database, "")
		},
		Parameter: "work_mem", Value: "1000", Show: "SELECT setting FROM pg_settings WHERE name = 'work_mem'",
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// admin runs statements as the supervisor.
func admin(t *testing.T, s *enginetest.Server, sql string) [][]string {
	t.Helper()
	e := s.Engine.(*Engine)
	rows, err := e.query(t.Context(), e.admin, sql)
	check(t, err)
	return rows
}

func TestEngine(t *testing.T) {
	tier.Require(t, tier.Databases)
	suite(t).Run(t)
}
