package pgtest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"eucad/store/sql/postgres"
)

// A Template is a database that is prepared once in a process, and copied for each test.
type Template struct{ name func() (string, error) }

// NewTemplate returns a Template that prepare fills when it is first needed. prepare must close its connections.
func NewTemplate(prepare func(*postgres.Term) error) *Template {
	return &Template{sync.OnceValues(func() (string, error) {
		s, err := shared()
		if err != nil {
			return "", err
		}
		name := fmt.Sprintf("prepared%d", s.databases.Add(1))
		if err := s.admin(`CREATE DATABASE ` + name); err != nil {
			return "", err
		}
		db, err := postgres.Parse(s.url(name), "")
		if err != nil {
			return "", err
		}
		e := db.Election()
		defer e.Close()
		term, err := e.TakeOver(context.Background(), postgres.Leader{}, "template", "")
		if err != nil {
			return "", err
		}
		return name, errors.Join(prepare(term), e.Resign(context.Background(), term))
	})}
}

// Database returns a copy, which has no leader and is dropped when the test ends.
func (p *Template) Database(t testing.TB) *postgres.Database {
	t.Helper()
	requireServer(t)
	name, err := p.name()
	must(t, err)
	db, err := postgres.Parse(create(t, name), "")
	must(t, err)
	return db
}
