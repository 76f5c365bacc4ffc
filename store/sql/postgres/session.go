package postgres

import (
	"context"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"
)

// statementsMax bounds a session's prepared statements. Further ones are parsed at each use.
const statementsMax = 2000

// A session is one connection to the server, with its prepared statements.
type session struct {
	pg         *pgconn.PgConn
	statements map[string]*statement
	queued     *pgconn.Batch // nil: nothing is
	warning    string        // the server's last
	unwatch    func() bool
}

type statement struct {
	name          string // "": it is not prepared
	sql           string
	paramOIDs     []uint32
	paramFormats  []int16
	resultOIDs    []uint32
	resultFormats []int16
}

// openSession connects to the primary. The session is closed when life ends. Nothing is ever cancelled
// at the server, because a cancelled COMMIT reports success before it is replicated.
func openSession(life context.Context, to sessionConfig) (*session, error) {
	s := &session{statements: map[string]*statement{}}
	config := to.Copy()
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		if n.SeverityUnlocalized == "WARNING" {
			s.warning = n.Message
		}
	}
	config.ValidateConnect = func(ctx context.Context, c *pgconn.PgConn) error { // within the connect timeout
		if err := checkServer(ctx, c); err != nil {
			return err
		}
		return to.setUp(ctx, c, config)
	}
	var err error
	if s.pg, err = to.servers.connect(life, config); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	socket := s.pg.Conn()
	s.unwatch = context.AfterFunc(life, func() { socket.Close() })
	return s, nil
}

func (s *session) close() {
	s.unwatch()
	s.pg.Close(context.Background()) // the server rolls back what is open, whether or not it gets the goodbye
}

// inTransaction reports whether the server has an open transaction, even an aborted one.
func (s *session) inTransaction() bool { return s.pg.TxStatus() != 'I' }

func (s *session) prepare(query string) (*statement, error) {
	if st := s.statements[query]; st != nil {
		return st, nil
	}
	if _, err := s.flush(); err != nil { // what is queued may create its tables, or end an aborted transaction
		return nil, err
	}
	st := &statement{sql: numberPlaceholders(query)}
	if len(s.statements) < statementsMax {
		st.name = "s" + strconv.Itoa(len(s.statements))
	}
	described, err := s.pg.Prepare(context.Background(), st.name, st.sql, nil)
	if err != nil {
		return nil, fmt.Errorf("prepare %.100q: %w", query, err)
	}
	st.paramOIDs = described.ParamOIDs
	for _, oid := range st.paramOIDs {
		st.paramFormats = append(st.paramFormats, formatOf(oid))
	}
	for _, f := range described.Fields {
		st.resultOIDs = append(st.resultOIDs, f.DataTypeOID)
		st.resultFormats = append(st.resultFormats, formatOf(f.DataTypeOID))
	}
	if st.name != "" {
		s.statements[query] = st
	}
	return st, nil
}

func (s *session) batch() *pgconn.Batch {
	if s.queued == nil {
		s.queued = &pgconn.Batch{}
	}
	return s.queued
}

// queueControl queues a statement that begins or ends a transaction. It needs no round trip to be prepared.
func (s *session) queueControl(sql string) { s.batch().ExecParams(sql, nil, nil, nil, nil) }

func (st *statement) encode(args []any) (values [][]byte, err error) {
	if len(args) != len(st.paramFormats) {
		return nil, fmt.Errorf("the statement takes %d arguments, not %d", len(st.paramFormats), len(args))
	}
	values = make([][]byte, len(args))
	for i, arg := range args {
		if values[i], err = encode(arg, st.paramFormats[i]); err != nil {
			return nil, fmt.Errorf("argument %d: %w", i+1, err)
		}
	}
	return values, nil
}

func (s *session) queue(query string, args []any) (*statement, error) {
	st, err := s.prepare(query)
	if err != nil {
		return nil, err
	}
	values, err := st.encode(args)
	if err != nil {
		return nil, err
	}
	if st.name == "" {
		s.batch().ExecParams(st.sql, values, st.paramOIDs, st.paramFormats, st.resultFormats)
	} else {
		s.batch().ExecPrepared(st.name, values, st.paramFormats, st.resultFormats)
	}
	return st, nil
}

// flush runs what is queued in one round trip, and returns the result of the last statement.
func (s *session) flush() (*pgconn.Result, error) {
	batch := s.queued
	if s.queued = nil; batch == nil {
		return &pgconn.Result{}, nil
	}
	results, err := s.pg.ExecBatch(context.Background(), batch).ReadAll()
	if err != nil {
		return nil, err
	}
	return results[len(results)-1], nil
}
