package postgres

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// namesSSLMode reports whether the operator has chosen an sslmode in the URL or the environment.
func namesSSLMode(rawURL string) bool {
	_, query, _ := strings.Cut(rawURL, "?")
	parameters, _ := url.ParseQuery(query) // pgconn has accepted it
	return parameters.Get("sslmode") != "" || os.Getenv("PGSSLMODE") != ""
}

// verifyRemote replaces libpq's default sslmode, prefer, with verify-full for the servers beyond this host. With
// prefer, anyone on the path can read and change the cloud's records. Sockets have no route with TLS.
func (l *serverList) verifyRemote() {
	plain := func(r *pgconn.FallbackConfig) bool { return r.TLSConfig == nil }
	for n, routes := range l.routes {
		first := routes[0]
		local := first.Host == "localhost" || net.ParseIP(first.Host).IsLoopback()
		if !local && !plain(first) && slices.ContainsFunc(routes, plain) {
			first.TLSConfig.InsecureSkipVerify, first.TLSConfig.ServerName = false, first.Host
			l.routes[n] = routes[:1]
		}
	}
}

// explainTLS adds the fix to a failure of a connection's TLS. pgconn has no type for a server's refusal.
func explainTLS(err error) error {
	_, unverified := errors.AsType[*tls.CertificateVerificationError](err)
	if !unverified && !strings.Contains(err.Error(), "server refused TLS") {
		return err
	}
	return fmt.Errorf("%w; give the server a certificate for its name in the database's URL, and add "+
		"sslrootcert=FILE with its CA to that URL; on a trusted network, sslmode=prefer does without", err)
}
