package storage

import (
	"crypto/md5"
	"crypto/tls"
	"encoding/base64"
	"net/http"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
	"eucad/roles/sim"
)

func TestCustomerKeysNeedTLS(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	var from string
	var secure *tls.ConnectionState
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.RemoteAddr, r.TLS = from, secure
		s.API().ServeHTTP(w, r)
	})
	key := make([]byte, 32)
	sum := md5.Sum(key)
	const prefix = "X-Amz-Server-Side-Encryption-Customer-"
	headers := []string{prefix + "Algorithm", "AES256", prefix + "Key", base64.StdEncoding.EncodeToString(key),
		prefix + "Key-Md5", base64.StdEncoding.EncodeToString(sum[:])}

	from = "127.0.0.1:1000"
	s.Root.REST("s3", "PUT", "/demo", "").OK()
	s.Root.REST("s3", "PUT", "/demo/key", "first", headers...).OK()
	from = "192.0.2.1:1000"
	s.Root.REST("s3", "PUT", "/demo/key", "second", headers...).Fails("InvalidArgument", "secure connection")
	s.Root.REST("s3", "GET", "/demo/key", "", headers...).Fails("InvalidArgument", "secure connection")
	secure = &tls.ConnectionState{Version: tls.VersionTLS13}
	s.Root.REST("s3", "GET", "/demo/key", "", headers...).OK("first")
}

func TestPagesOnTheConsolesHostAreSandboxed(t *testing.T) {
	t.Parallel()
	for console, sandboxed := range map[string]bool{"localhost": true, "cloud.test": true, "console.test": false} {
		s := servicetest.New(t, func(o *sim.Options) { // its clients call localhost
			o.Config.Endpoint, o.Config.ConsoleURL = "http://cloud.test:8773/", "http://"+console+":8780"
		})
		s.Root.REST("s3", "PUT", "/demo", "").OK()
		s.Root.REST("s3", "PUT", "/demo/key", "<script></script>", "Content-Type", "application/pdf").OK()
		for query, want := range map[string]bool{"": false, "?response-content-type=text%2Fhtml": sandboxed} {
			got := s.Root.REST("s3", "GET", "/demo/key"+query, "").OK().Header.Get("Content-Security-Policy")
			if strings.HasPrefix(got, "sandbox") != want || strings.Contains(got, "same-origin") {
				t.Errorf("with the console at %s, key%s has the policy %q; want a sandbox: %t", console, query, got, want)
			}
		}
	}
}
