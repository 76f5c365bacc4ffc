package store

import (
	"context"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"eucad/store/base/crash"
	"eucad/store/base/trouble"
	"eucad/store/sql/capture"
)

// The numbered files of migrate/ (SQLite) and migrate/postgres/ are applied in order, once each, and never
// edited afterwards: the hash of an applied file is kept and compared.
//
//go:embed migrate/*.sql migrate/postgres/*.sql
var migrations embed.FS

type migration struct{ name, text, hash string }

func migrate(ctx context.Context, c *conn) error {
	pending, isNew, err := pendingMigrations(ctx, c)
	if err != nil {
		return err
	}
	if len(pending) > 0 && !isNew && c.file != nil {
		if err := keepCopy(c, pending[0].name); err != nil {
			return fmt.Errorf("save a copy before migrating (the store is unchanged): %w", err)
		}
	}
	if len(pending) > 0 {
		if err := capture.Stop(c.Conn); err != nil {
			return err
		}
	}
	for _, m := range pending {
		crash.Before("migrate", m.name)
		if err := c.transaction(func() error { return m.apply(ctx, c) }); err != nil {
			return err
		}
	}
	return countUse(ctx, c)
}

// pendingMigrations returns those that the store lacks, and whether it has none at all.
func pendingMigrations(ctx context.Context, c *conn) (pending []migration, isNew bool, err error) {
	if err := c.Script(c.dialect.ledger); err != nil {
		return nil, false, err
	}
	files, err := fs.Glob(migrations, c.dialect.migrations)
	if err != nil {
		return nil, false, err
	}
	known, err := appliedMigrations(ctx, c)
	if err != nil {
		return nil, false, err
	}
	for name := range known {
		if !slices.Contains(files, name) {
			return nil, false, fmt.Errorf("%w (it has the migration %s); start the newer version", errNewer, name)
		}
	}
	for _, name := range files {
		text, err := migrations.ReadFile(name)
		if err != nil {
			return nil, false, err
		}
		sum := sha256.Sum256(text)
		hash := hex.EncodeToString(sum[:])
		if was, ok := known[name]; !ok {
			pending = append(pending, migration{name, string(text), hash})
		} else if was != hash {
			return nil, false, fmt.Errorf("migration %s was edited after it was applied", name)
		}
	}
	return pending, len(known) == 0, nil
}

// appliedMigrations returns their hashes by name.
func appliedMigrations(ctx context.Context, c *conn) (map[string]string, error) {
	rows, err := c.query(ctx, `SELECT name, hash FROM migration`)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	known := map[string]string{}
	for rows.Next() {
		var name, hash string
		if err := rows.Scan(&name, &hash); err != nil {
			return nil, err
		}
		known[name] = hash
	}
	return known, rows.Err()
}

func (m *migration) apply(ctx context.Context, c *conn) error {
	if err := c.Script(m.text); err != nil {
		return fmt.Errorf("apply %s: %w", m.name, err)
	}
	return c.exec(ctx, `INSERT INTO migration (name, hash) VALUES (?, ?)`, m.name, m.hash)
}

// keepCopy saves the store as FILE.before-NNNN, where NNNN numbers the first migration
// about to be applied. The previous release can open the copy.
func keepCopy(c *conn, migration string) error {
	var name string
	if err := c.Row(`SELECT file FROM pragma_database_list WHERE name = 'main'`).Scan(&name); err != nil {
		return err
	}
	number, _, _ := strings.Cut(path.Base(migration), "_")
	return c.file.KeepCopy(name + ".before-" + number)
}

// otherVersion reports whether a store has other migrations than this eucad knows.
func otherVersion(ctx context.Context, rx Rx) (bool, error) {
	files, err := fs.Glob(migrations, rx.c.dialect.migrations)
	if err != nil {
		return false, err
	}
	has, err := rx.texts(ctx, `SELECT name FROM migration ORDER BY name`)
	return err == nil && !slices.Equal(has, files), err
}

var errNewer = errors.New("the store was written by a newer eucad")

// IsNewer reports whether a store file has a migration that this release lacks.
func IsNewer(ctx context.Context, name string) bool {
	c, err := newConn(name, sealer{}, &trouble.List{Quiet: true})
	if err != nil {
		return false
	}
	defer c.Close()
	_, _, err = pendingMigrations(ctx, c)
	return errors.Is(err, errNewer)
}
