package member

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"

	"golang.org/x/crypto/acme/autocert"
)

// acmePrefix begins the names of the sealed settings that hold the ACME cache.
const acmePrefix = "acme "

// An acmeCache lets all front ends use one ACME account and certificate, and answer each other's challenges. The
// files in the state directory are a copy for when the database is down, and the source for a migrated cloud.
type acmeCache struct {
	m     *Member
	files autocert.DirCache
}

// ACME returns the cache for --acme.
func (m *Member) ACME() autocert.Cache {
	return acmeCache{m, autocert.DirCache(filepath.Join(m.cfg.Dir, "acme"))}
}

// isChallenge reports whether an entry lasts only for one challenge. No other front end could delete a copy of it.
func isChallenge(name string) bool { return strings.HasSuffix(name, "+token") }

// Get implements autocert.Cache.
func (c acmeCache) Get(ctx context.Context, name string) ([]byte, error) {
	var value string
	err := c.m.withRows(ctx, func(r rows) (err error) {
		value, err = r.secret(acmePrefix + name)
		return err
	})
	if err == nil && value != "" {
		if !isChallenge(name) {
			if err := c.files.Put(ctx, name, []byte(value)); err != nil {
				slog.Warn("cannot save a copy of the ACME cache", "err", err)
			}
		}
		return []byte(value), nil
	}
	b, fileErr := c.files.Get(ctx, name)
	switch {
	case fileErr == nil && err == nil:
		c.share(ctx, name, b)
	case errors.Is(fileErr, autocert.ErrCacheMiss) && err != nil:
		return nil, err // after a miss, each front end would order its own certificate
	}
	return b, fileErr
}

// Put implements autocert.Cache.
func (c acmeCache) Put(ctx context.Context, name string, data []byte) error {
	if err := c.share(ctx, name, data); isChallenge(name) {
		return err
	}
	return c.files.Put(ctx, name, data)
}

// share puts an entry into the database.
func (c acmeCache) share(ctx context.Context, name string, data []byte) error {
	err := c.m.withRows(ctx, func(r rows) error { return r.putSecret(acmePrefix+name, string(data)) })
	if err != nil {
		slog.Warn("cannot share the ACME cache with the other front ends", "err", err)
	}
	return err
}

// Delete implements autocert.Cache.
func (c acmeCache) Delete(ctx context.Context, name string) error {
	return errors.Join(c.m.withRows(ctx, func(r rows) error { return r.remove(acmePrefix + name) }),
		c.files.Delete(ctx, name))
}

// importACME shares the files of a cloud that was migrated from SQLite, before another front end misses them.
func (m *Member) importACME(ctx context.Context) {
	files, _ := filepath.Glob(filepath.Join(m.cfg.Dir, "acme", "*"))
	for _, path := range files {
		if _, err := m.ACME().Get(ctx, filepath.Base(path)); err != nil {
			slog.Warn("cannot read the ACME cache", "err", err)
		}
	}
}
