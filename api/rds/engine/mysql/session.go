package mysql

import (
	"context"
	"database/sql"
	"errors"
	"strings"

	"github.com/go-sql-driver/mysql"
)

// The system accounts. Both have SYSTEM_USER, which protects them and their sessions from other users.
const (
	adminUser   = "rdsadmin"
	replicaUser = "rdsrepladmin"
)

// A session is one connection of the supervisor's.
type session struct{ db *sql.DB }

// newSession returns one that no parameter affects, and that stays out of the general and slow logs.
func (e *Engine) newSession(binaryLog bool) session {
	const year = "31536000"
	c := mysql.NewConfig()
	c.User, c.Net, c.Addr, c.Logger = adminUser, "unix", e.run(socket), &mysql.NopLogger{}
	c.Params = map[string]string{
		"sql_log_bin": onOff(binaryLog), "sql_log_off": "ON", "long_query_time": year,
		"min_examined_row_limit": "4294967295", "autocommit": "ON", "sql_mode": "''", "transaction_read_only": "OFF",
		"transaction_isolation": "'READ-COMMITTED'", "wait_timeout": year, "lock_wait_timeout": year,
		"max_execution_time": "0", "character_set_client": "utf8mb4", "character_set_results": "utf8mb4",
		"collation_connection": "utf8mb4_0900_ai_ci",
	}
	connector, _ := mysql.NewConnector(c) // c is valid
	db := sql.OpenDB(connector)
	db.SetMaxOpenConns(1)
	return session{db}
}

// A row maps the names of columns to their values, with "" for NULL.
type row map[string]string

// query returns when ctx ends, but lets the statement finish. Cancelling it would close the connection, and the server
// may have no other.
func (s session) query(ctx context.Context, statement string) ([]row, error) {
	conn, err := s.db.Conn(ctx)
	if err != nil {
		return nil, err
	}
	var all []row
	done := make(chan error, 1)
	go func() {
		rows, err := conn.QueryContext(context.WithoutCancel(ctx), statement)
		if err == nil {
			all, err = readRows(rows)
		}
		conn.Close() // returns it to s.db
		done <- err
	}()
	select {
	case err := <-done:
		return all, err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func readRows(rows *sql.Rows) (all []row, _ error) {
	defer rows.Close()
	names, err := rows.Columns()
	if err != nil {
		return nil, err
	}
	values := make([]any, len(names))
	for i := range values {
		values[i] = new(sql.NullString)
	}
	for rows.Next() {
		if err := rows.Scan(values...); err != nil {
			return nil, err
		}
		r := row{}
		for i, name := range names {
			r[name] = values[i].(*sql.NullString).String
		}
		all = append(all, r)
	}
	return all, rows.Err()
}

// first returns the first row of a result, or nil.
func (s session) first(ctx context.Context, statement string) (row, error) {
	rows, err := s.query(ctx, statement)
	if len(rows) == 0 {
		return nil, err
	}
	return rows[0], err
}

// value returns that of an expression, which the rest of a SELECT may follow in from.
func (s session) value(ctx context.Context, expression, from string) (string, error) {
	r, err := s.first(ctx, "SELECT "+expression+" AS v "+from)
	return r["v"], err
}

// exec runs statements until one fails.
func (s session) exec(ctx context.Context, statements ...string) error {
	for _, statement := range statements {
		if _, err := s.query(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// errorNumber returns the server's, or 0 if err is not its answer.
func errorNumber(err error) uint16 {
	if answer, ok := errors.AsType[*mysql.MySQLError](err); ok {
		return answer.Number
	}
	return 0
}

var escaper = strings.NewReplacer(`\`, `\\`, `'`, `\'`, "\n", `\n`, "\r", `\r`, "\x00", `\0`)

// quote returns a string literal, for SQL or an option file.
func quote(s string) string { return "'" + escaper.Replace(s) + "'" }

func identifier(name string) string { return "`" + strings.ReplaceAll(name, "`", "``") + "`" }

func onOff(on bool) string {
	if on {
		return "ON"
	}
	return "OFF"
}
