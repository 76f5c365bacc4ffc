package postgres

import (
	"context"
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
)

// refuseLogin answers a login with an error that says how it arrived. Without a config, it offers no TLS.
func refuseLogin(c net.Conn, config *tls.Config) {
	defer c.Close()
	for how := "plaintext"; ; {
		backend := pgproto3.NewBackend(c, c)
		m, err := backend.ReceiveStartupMessage()
		switch _, wantsTLS := m.(*pgproto3.SSLRequest); {
		case err != nil:
			return
		case !wantsTLS:
			backend.Send(&pgproto3.ErrorResponse{Severity: "FATAL", Code: "28P01", Message: "login by " + how})
			backend.Flush()
			return
		case config == nil:
			c.Write([]byte("N"))
		default:
			c.Write([]byte("S"))
			c, how = tls.Server(c, config), "TLS"
		}
	}
}

// The hosts' names are only data: each connection goes to the test's own listener.
func TestRemoteServersAreVerified(t *testing.T) {
	web := httptest.NewTLSServer(nil) // for its certificate, which names example.com
	web.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw})
	if err := os.WriteFile(ca, text, 0o600); err != nil {
		t.Fatal(err)
	}
	secure := &tls.Config{Certificates: web.TLS.Certificates}
	const refused = "add sslrootcert=FILE"
	for _, tt := range []struct {
		url, variable string
		server        *tls.Config
		want          string
	}{
		{"example.com/eucad", "", nil, refused},
		{"example.com/eucad", "", secure, refused},
		{"db.test/eucad?sslrootcert=" + ca, "", secure, refused},
		{"192.0.2.1/eucad?sslrootcert=" + ca, "", secure, refused},
		{"example.com/eucad?sslrootcert=" + ca, "", secure, "login by TLS"},
		{"example.com/eucad?sslmode=require", "", secure, "login by TLS"},
		{"example.com/eucad?sslmode=prefer", "", nil, "login by plaintext"},
		{"example.com/eucad", "prefer", nil, "login by plaintext"},
		{"127.0.0.1/eucad", "", nil, "login by plaintext"},
		{"localhost/eucad", "", secure, "login by TLS"},
	} {
		t.Run(tt.url, func(t *testing.T) {
			t.Setenv("PGSSLMODE", tt.variable)
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			go func() {
				for c, err := l.Accept(); err == nil; c, err = l.Accept() {
					refuseLogin(c, tt.server)
				}
			}()
			db, err := Parse("postgres://eucad@"+tt.url, "")
			if err != nil {
				t.Fatal(err)
			}
			db.config.ConnectTimeout = 0
			db.config.LookupFunc = func(context.Context, string) ([]string, error) { return []string{l.Addr().String()}, nil }
			_, err = db.Connect(t.Context(), Control)
			if got := fmt.Sprint(err); !strings.Contains(got, tt.want) || tt.want == refused && strings.Contains(got, "login") {
				t.Errorf("Connect = %v, want %q", err, tt.want)
			}
		})
	}
}
