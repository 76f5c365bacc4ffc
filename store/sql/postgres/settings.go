package postgres

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"
)

var (
	errSharedSession = errors.New("a connection pooler shares server sessions between clients; set its pool_mode to " +
		"session, or connect to PostgreSQL directly")
	errWrongSchema = errors.New("the cloud's tables are in the schema eucad, because a connection pooler discarded " +
		"search_path; move them as docs/operate/upgrade.md#move-tables-out-of-the-schema-eucad describes")
)

// setUp applies the settings to a new connection, which was made with config. They are not startup parameters, because
// PgBouncer refuses or discards those.
func (s sessionConfig) setUp(ctx context.Context, c *pgconn.PgConn, config *pgconn.Config) error {
	if err := checkOwnSession(ctx, c, config); err != nil {
		return err
	}
	query := `SELECT EXISTS (SELECT FROM pg_tables WHERE schemaname = 'eucad' AND tablename = 'account')`
	var args [][]byte
	for name, value := range s.settings {
		args = append(args, []byte(name), []byte(value))
		query += fmt.Sprintf(`, set_config($%d, $%d, false)`, len(args)-1, len(args))
	}
	misplaced, err := firstValue(ctx, c, query, args...)
	if misplaced == "t" {
		return errWrongSchema
	}
	return err
}

// checkOwnSession refuses a pooler in transaction or statement mode, where settings, prepared statements and locks
// would pass to other clients. Such a pooler either changes c's server, or lends it to a second connection.
func checkOwnSession(ctx context.Context, c *pgconn.PgConn, config *pgconn.Config) error {
	const query = `SELECT pg_backend_pid()`
	own, err := firstValue(ctx, c, query)
	if err != nil || own == strconv.FormatUint(uint64(c.PID()), 10) { // a pooler announces a PID of its own making
		return err
	}
	config = config.Copy()
	config.ValidateConnect = nil
	second, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return err
	}
	defer second.Close(ctx)
	again, err := firstValue(ctx, c, query)
	if err != nil {
		return err
	}
	other, err := firstValue(ctx, second, query)
	if err == nil && (again != own || other == own) {
		return errSharedSession
	}
	return err
}

// firstValue runs a query that returns one row, and returns its first column as text.
func firstValue(ctx context.Context, c *pgconn.PgConn, query string, args ...[]byte) (string, error) {
	result := c.ExecParams(ctx, query, args, nil, nil, nil).Read()
	if result.Err != nil {
		return "", result.Err
	}
	return string(result.Rows[0][0]), nil
}
