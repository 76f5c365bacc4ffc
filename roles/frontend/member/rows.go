package member

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/sql/postgres"
)

// databaseTime bounds one use of the database, which may have to try several hosts.
const databaseTime = 10 * time.Second

// rows are the store's tables as a front end sees them outside any term. It writes only settings that the leader
// keeps in no cache, so they need no fence.
type rows struct {
	conn *postgres.Conn
	dir  string
}

// withRows calls fn with a new connection.
func (m *Member) withRows(ctx context.Context, fn func(rows) error) error {
	ctx, cancel := context.WithTimeout(ctx, databaseTime)
	defer cancel()
	conn, err := m.database.Connect(ctx, postgres.Store)
	if err != nil {
		return err
	}
	defer conn.Close()
	return fn(rows{conn, m.cfg.Dir})
}

// isLoginError reports whether the server answered, but refused the user or knows no such database.
func isLoginError(err error) bool {
	code := postgres.Code(err)
	return strings.HasPrefix(code, "28") || code == "3D000"
}

// texts returns the only column of a query. Before the first leader has created the tables, there are no rows.
func (r rows) texts(query string, args ...any) (all []string, err error) {
	const undefinedTable = "42P01"
	result, err := r.conn.Query(query, args...)
	if postgres.Code(err) == undefinedTable {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer result.Close()
	for result.Next() {
		var text string
		if err := result.Scan(&text); err != nil {
			return nil, err
		}
		all = append(all, text)
	}
	return all, result.Err()
}

// setting returns a setting as it is stored, or "".
func (r rows) setting(name string) (string, error) {
	values, err := r.texts(`SELECT value FROM setting WHERE key = ?`, name)
	return strings.Join(values, ""), err
}

func (r rows) put(name, value string) error {
	return r.conn.Exec(
		`INSERT INTO setting (key, value) VALUES (?, ?) ON CONFLICT (key) DO UPDATE SET value = excluded.value`, name, value)
}

func (r rows) remove(name string) error {
	return r.conn.Exec(`DELETE FROM setting WHERE key = ?`, name)
}

func (r rows) key() (store.SettingKey, error) {
	b, err := os.ReadFile(filepath.Join(r.dir, storeKeyFile))
	if err != nil {
		return store.SettingKey{}, err
	}
	return store.NewSettingKey(b)
}

// secret returns a sealed setting, or "".
func (r rows) secret(name string) (string, error) {
	stored, err := r.setting(name)
	if err != nil || stored == "" {
		return "", err
	}
	key, err := r.key()
	if errors.Is(err, fs.ErrNotExist) {
		return "", refusef("the database holds a cloud, but %s does not have its key %s: run eucad token create "+
			"--role frontend on one of its front ends, and start with --join HOST:PORT --token FILE; if none is left, "+
			"use eucad restore", r.dir, storeKeyFile)
	}
	if err != nil {
		return "", err
	}
	value, err := key.Unseal(name, stored)
	if err != nil {
		return "", refusef("%s is not the key of the cloud in the database: check --database and --dir",
			filepath.Join(r.dir, storeKeyFile))
	}
	return value, nil
}

func (r rows) putSecret(name, value string) error {
	key, err := r.key()
	if err != nil {
		return err
	}
	return r.put(name, key.Seal(name, value))
}
