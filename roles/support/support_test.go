package support

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
)

func writeFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestScrubber(t *testing.T) {
	const secret = `Zq "x&y/7`
	for name, value := range map[string]string{
		"PGPASSWORD": secret, "EUCAD_SMTP_PASSWORD_FILE": writeFile(t, secret+"\r\n"),
		"PGPASSFILE": writeFile(t, "db:*:*:me:"+secret), "https_proxy": "http://me:" + url.PathEscape(secret) + "@proxy",
	} {
		s := NewScrubber(Variables{name: value})
		got := s.Text(fmt.Sprintf("%s %[1]q %[1]x %s", secret, url.QueryEscape(secret)))
		if got != `[redacted] "[redacted]" [redacted] [redacted]` {
			t.Errorf("with %s: %s", name, got)
		}
		for _, user := range []string{"a:", "ab:", "abc:"} {
			if got := s.Text(base64.StdEncoding.EncodeToString([]byte(user + secret))); !strings.Contains(got, redacted) {
				t.Errorf("with %s, a login remains: %s", name, got)
			}
		}
	}
	s := NewScrubber(Variables{"EUCAD_PROXY_BYPASS": "machines"})
	for _, text := range []string{
		"postgres://me:LEAK@x@db/eucad", `Post "https://hook/x?token=LEAK"`, "host=db password='a LEAK'",
		"PGPASSWORD=LEAK", "AKIALEAK0123456789AB", "key=wJalrXUtnFEMI/K7MDENG%2BbPxRfiCYEXAMPLLEAK",
		"eucad1.ab-cd_LEAK0123456789", `-----BEGIN EC PRIVATE KEY-----\nLEAK==\n-----END EC PRIVATE KEY-----`,
	} {
		if got := s.Text(text); strings.Contains(got, "LEAK") {
			t.Errorf("%s remains", got)
		}
	}
	const useful = `action="DescribeLocalGatewayRouteTableVpcAssociations" https://10.0.0.1:8774/plan ` +
		`/srv/cluster/state/lib/eucad/node/machines/i-0123456789abcdef0`
	if got := s.Text(useful); got != useful {
		t.Errorf("harmless text became %s", got)
	}
}

func FuzzScrubber(f *testing.F) {
	f.Add("postgres://u:", `@db?a=\`)
	const secret = "hunter-2!"
	s := NewScrubber(Variables{"PGPASSWORD": secret})
	f.Fuzz(func(t *testing.T, before, after string) {
		if got := s.Text(before+secret+after) + publicURL("s3://"+before+secret+"@host"); strings.Contains(got, secret) {
			t.Errorf("%q has the secret", got)
		}
	})
}

func TestSettingsAllowList(t *testing.T) {
	for _, tt := range [][3]string{
		{"EUCAD_ROLE", "node", "node"}, {"EUCAD_FUTURE", "x", redacted}, {"ROLE", "x", redacted},
		{"EUCAD_TOKEN", "x", redacted}, {"EUCAD_DATABASE", "host=db password=x", redacted},
		{"EUCAD_DATABASE", "postgres://u:p/@x@a:1,b/db?password=x", "postgres://a:1,b/db"},
		{"EUCAD_SMTP", "smtp://u:p?x@mail", redacted},
	} {
		if got := publicValue(tt[0], tt[1]); got != tt[2] {
			t.Errorf("%q: got %q", tt, got)
		}
	}
}

func TestCollectIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		parts := Collect(t.Context(), NewScrubber(),
			Source{Write: func(context.Context, io.Writer) error { <-t.Context().Done(); return nil }},
			Source{Write: func(_ context.Context, w io.Writer) error {
				fmt.Fprint(w, strings.Repeat(".", maxPart), "\nlast\n")
				return errors.New("password=x")
			}})
		if p := parts[0]; !strings.Contains(p.Problem, "took longer") {
			t.Errorf("a source that hangs: %+v", p)
		}
		if p := parts[1]; string(p.Data) != "last\n" || !p.Truncated || p.Problem != "password="+redacted {
			t.Errorf("a large source that fails: %.20q, %v, %q", p.Data, p.Truncated, p.Problem)
		}
	})
}

func TestDenials(t *testing.T) {
	const denials = "type=AVC msg=audit(1.2:3): avc:  denied  { write } for pid=7\n" +
		`type=AVC msg=audit(1.2:4): apparmor="DENIED" operation="open"` + "\n"
	var got strings.Builder
	err := searchLog(t.Context(), &got, writeFile(t, "type=EXECVE a0=mysql a1=-psecret\n"+denials), "", isDenial)
	if got.String() != denials || err != nil {
		t.Errorf("got %q, %v", &got, err)
	}
}

func TestBundleLimitsHosts(t *testing.T) {
	path := filepath.Join(t.TempDir(), "report.tar.gz")
	b, err := Create(path, NewScrubber())
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	b.left = 5
	log := []Part{{Name: "log", Data: []byte("four")}}
	added := errors.Join(b.Add("a", log), b.Add("b", log), b.Add("c", []Part{{Name: "../a/log"}}))
	gaps, err := b.Finish("1.0.0")
	if added != nil || err != nil || len(gaps) != 2 || gaps[0].What != "b/log" || gaps[1].What != "c" {
		t.Errorf("got %v, %v, %v", gaps, added, err)
	}
	if _, err := Create(path, NewScrubber()); !errors.Is(err, os.ErrExist) {
		t.Errorf("a second report of that name: %v", err)
	}
}
