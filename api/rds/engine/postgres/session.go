package postgres

import (
	"context"
	"maps"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"eucad/api/rds/engine"
)

// sessionParameters override those of the parameter group.
var sessionParameters = map[string]string{
	"search_path": "pg_catalog", "client_encoding": "UTF8", "standard_conforming_strings": "on", "jit": "off",
	"default_transaction_read_only": "off", "default_transaction_isolation": "read committed", "temp_file_limit": "-1",
	"statement_timeout": "0", "idle_session_timeout": "0", "idle_in_transaction_session_timeout": "0",

	// Neither a user's lock nor a missing standby may hold a statement forever.
	"lock_timeout": "10s", "synchronous_commit": "local",

	// Statements contain verifiers of passwords.
	"log_statement": "none", "log_min_error_statement": "panic", "log_min_messages": "fatal", "log_duration": "off",
	"log_min_duration_statement": "-1", "log_min_duration_sample": "-1", "log_transaction_sample_rate": "0",
	"log_lock_waits": "off", "log_statement_stats": "off", "log_temp_files": "-1", "debug_print_parse": "off",
	"debug_print_rewritten": "off", "debug_print_plan": "off", "track_activities": "off",
	"pg_stat_statements.track": "none", "auto_explain.log_min_duration": "-1",
}

// A session is a connection as adminRole, for one caller at a time. It stays open, so that clients who take all others
// cannot lock the supervisor out.
type session struct {
	turn chan struct{}
	port int
	conn *pgconn.PgConn
}

func newSession() *session { return &session{turn: make(chan struct{}, 1)} }

// reset prepares for a new server. Any statement in progress has failed with the old one.
func (s *session) reset(ctx context.Context, port int) {
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	if s.conn != nil {
		s.conn.Close(ctx) // nobody listens
	}
	s.port, s.conn = port, nil
}

// query runs statements in one transaction, and returns the rows of all of them. NULL is "". They must be safe to
// repeat.
func (e *Engine) query(ctx context.Context, s *session, sql string) ([][]string, error) {
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if s.conn != nil {
		// The server ends all sessions when one crashes, and a replica ends those that hold up its recovery.
		rows, err := readRows(s.conn.Exec(ctx, sql))
		if !s.conn.IsClosed() {
			return rows, err
		}
	}
	var err error
	s.conn, err = e.connect(ctx, s.port)
	if err != nil {
		return nil, err
	}
	return readRows(s.conn.Exec(ctx, sql))
}

// exec is query for the calls that come one at a time, without the rows.
func (e *Engine) exec(ctx context.Context, sql string) error {
	_, err := e.query(ctx, e.admin, sql)
	return err
}

// holds evaluates a condition for the calls that come one at a time.
func (e *Engine) holds(ctx context.Context, condition string) (bool, error) {
	rows, err := e.query(ctx, e.admin, "SELECT "+condition)
	return err == nil && rows[0][0] == "t", err
}

func (e *Engine) connect(ctx context.Context, port int) (*pgconn.PgConn, error) {
	c, err := pgconn.ParseConfig("host=/ sslmode=disable user=" + adminRole + " dbname=" + adminRole)
	if err != nil {
		return nil, err
	}
	c.Host, c.Port, c.RuntimeParams = e.host.Run, uint16(port), maps.Clone(sessionParameters)
	if engine.CompareVersions(e.version, "17") >= 0 {
		c.RuntimeParams["transaction_timeout"] = "0"
	}
	return pgconn.ConnectConfig(ctx, c)
}

func readRows(r *pgconn.MultiResultReader) ([][]string, error) {
	results, err := r.ReadAll()
	var rows [][]string
	for _, result := range results {
		for _, values := range result.Rows {
			row := make([]string, len(values))
			for n, value := range values {
				row[n] = string(value)
			}
			rows = append(rows, row)
		}
	}
	return rows, err
}

// number reads a value from a row, in which NULL is 0.
func number(value string) uint64 {
	n, _ := strconv.ParseUint(value, 10, 64)
	return n
}

func literal(s string) string    { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }
func identifier(s string) string { return `"` + strings.ReplaceAll(s, `"`, `""`) + `"` }
