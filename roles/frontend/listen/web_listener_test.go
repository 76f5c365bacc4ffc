package listen

import (
	"crypto/tls"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"

	"eucad/roles/config"
	"eucad/roles/frontend/listen/listentest"
)

func TestConsoleAddress(t *testing.T) {
	for _, tt := range []struct {
		at, endpoint, given string
		cert, acme          string
		insecure            bool
		want                string // the URL, or a part of the error
	}{
		{at: "127.0.0.1:8780", endpoint: "https://ec2.example.com/", want: "http://127.0.0.1:8780"},
		{at: "10.0.0.1:8780", endpoint: "http://127.0.0.1:8773/", want: "https://10.0.0.1:8780"},
		{at: "127.0.0.1:8780", endpoint: "https://ec2.example.com/", cert: "site.pem", want: "http://127.0.0.1:8780"},
		{at: "[::1]:8780", endpoint: "https://ec2.example.com/", acme: "https://ca.example", want: "http://[::1]:8780"},
		{at: "10.0.0.1:8780", endpoint: "https://ec2.example.com/", cert: "site.pem",
			want: "https://ec2.example.com:8780"},
		{at: "10.0.0.1:8780", insecure: true, want: "http://10.0.0.1:8780"},
		{at: "[::]:8780", endpoint: "https://ec2.example.com:8773/", want: "https://ec2.example.com:8780"},
		{at: "127.0.0.1:8780", given: "https://console.example.com/", want: "https://console.example.com"},
		{at: "10.0.0.1:8780", given: "https://console.example.com", want: "https://console.example.com"},
		{at: "10.0.0.1:8780", given: "http://console.example.com", want: "must begin with https://"},
		{at: "127.0.0.1:8780", given: "https://example.com/console", want: "without a path"},
		{at: "127.0.0.1:8780", given: "example.com", want: "without a path"},
	} {
		s := &Sockets{Config: config.Config{Dir: t.TempDir(), ConsoleURL: tt.given}}
		s.Config.Endpoint, s.Config.InsecureHTTP = tt.endpoint, tt.insecure
		if s.Config.TLSCert, s.Config.ACME = tt.cert, tt.acme; tt.cert != "" || tt.acme != "" {
			s.tls = new(tls.Config)
		}
		at := netip.MustParseAddrPort(tt.at)
		server, err := s.consoleCertificates(at.Addr())
		if err != nil {
			t.Fatal(err)
		}
		got, err := s.consoleURL(at, server != nil)
		if got != tt.want && (err == nil || !strings.Contains(err.Error(), tt.want)) {
			t.Errorf("%+v: got %q, %v", tt, got, err)
		}
		if server != nil && tt.given != "" {
			roots := listentest.Pool(t, filepath.Join(s.Config.Dir, "api/ca.pem"))
			if _, err := listentest.Shake(t, server, "console.example.com", roots); err != nil {
				t.Errorf("%+v: %v", tt, err)
			}
		}
	}
}
