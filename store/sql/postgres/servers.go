package postgres

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"github.com/jackc/pgx/v5/pgconn"
)

// A serverList is the servers of a database's URL. It remembers which was the primary, so that a dead server earlier
// in the list costs connectTimeout once and not for every connection. A new leader opens more than ten.
type serverList struct {
	routes  [][]*pgconn.FallbackConfig // for each server: with TLS and without, as sslmode allows
	primary atomic.Int32
}

func newServerList(config *pgconn.Config) *serverList {
	l := &serverList{}
	first := &pgconn.FallbackConfig{Host: config.Host, Port: config.Port, TLSConfig: config.TLSConfig}
	for _, route := range append([]*pgconn.FallbackConfig{first}, config.Fallbacks...) {
		n := slices.IndexFunc(l.routes, func(r []*pgconn.FallbackConfig) bool {
			return r[0].Host == route.Host && r[0].Port == route.Port
		})
		if n < 0 {
			n, l.routes = len(l.routes), append(l.routes, nil)
		}
		l.routes[n] = append(l.routes[n], route)
	}
	return l
}

// connect tries each server, the last known primary first. It changes the addresses in config.
func (l *serverList) connect(ctx context.Context, config *pgconn.Config) (*pgconn.PgConn, error) {
	var errs []error
	first := int(l.primary.Load())
	for try := range l.routes {
		n := (first + try) % len(l.routes)
		r := l.routes[n]
		config.Host, config.Port, config.TLSConfig, config.Fallbacks = r[0].Host, r[0].Port, r[0].TLSConfig, r[1:]
		c, err := pgconn.ConnectConfig(ctx, config)
		if err == nil {
			l.primary.Store(int32(n))
			return c, nil
		}
		if errs = append(errs, err); ctx.Err() != nil {
			break
		}
	}
	return nil, explainTLS(errors.Join(errs...))
}
