package record

import (
	"strings"
	"testing"

	"github.com/miekg/dns"
)

func TestNames(t *testing.T) {
	for _, tt := range []struct{ in, canonical, listed string }{
		{"WWW.Example.com", "www.example.com.", "www.example.com."},
		{"*.a.", "*.a.", `\052.a.`},
		{`\052.\101`, "*.a.", `\052.a.`},
		{`a@b\040\344.c`, `a\@b\ \228.c.`, `a\100b\040\344.c.`},
		{`room\0562.c`, `room\.2.c.`, `room\0562.c.`},
		{in: ""}, {in: "."}, {in: "a..b"}, {in: "a b"}, {in: `a\.b`}, {in: `\400`}, {in: "ä"},
		{in: strings.Repeat("a", 64)}, {in: strings.Repeat("a.", 128)},
	} {
		got, err := Normalize(tt.in)
		if got != tt.canonical || Format(got) != tt.listed || (err == nil) != (got != "") {
			t.Errorf("Normalize(%q) = %q, listed as %q, %v; want %q, %q", tt.in, got, Format(got), err, tt.canonical, tt.listed)
		}
	}
	for name, want := range map[string]bool{"b.c.": true, "a.b.c.": true, "ab.c.": false, `a\.b.c.`: false, "c.": false} {
		if got := Within(name, "b.c."); got != want {
			t.Errorf("Within(%q, b.c.) = %v", name, got)
		}
	}
}

var values = []struct{ kind, in, want string }{
	{"A", "192.0.2.1", "192.0.2.1"},
	{"AAAA", "2001:DB8:0::1", "2001:db8::1"},
	{"CNAME", "Example.com", "example.com."},
	{"CNAME", "a;b", `a\;b.`},
	{"MX", "0 .", "0 ."},
	{"SRV", "1 2  443 a.b", "1 2 443 a.b."},
	{"TXT", `"a; (b)""\"\344" ""`, `"a; (b)" "\"\228" ""`},
	{"TXT", "\"a\"\n", `"a"`}, {"A", "\u200b192.0.2.1", "192.0.2.1"},
	{"DS", "1 13 2 AB CD\n", "1 13 2 ABCD"}, {"SSHFP", "1 1 AB CD", "1 1 ABCD"}, {"TLSA", "3 1 1 ab cd", "3 1 1 abcd"},
	{"TXT", "\"a\n$INCLUDE x\"", `"a\010$INCLUDE x"`},
	{"CAA", `0 issue ";"`, `0 issue ";"`},
	{"NAPTR", `1 2 "u" "E2U+sip" "!^(.*)$!sip:\\1@a!" .`, `1 2 "u" "E2U+sip" "!^(.*)$!sip:\\1@a!" .`},
	{"SOA", "a.b c.d 1 7200 900 1209600 86400", "a.b. c.d. 1 7200 900 1209600 86400"},
	{"DS", "1 13 2 abcd", "1 13 2 ABCD"},
	{"HTTPS", `1 . alpn="h2,h3" port=8443`, `1 . alpn="h2,h3" port="8443"`},
	{"A", "::1", ""}, {"AAAA", "fe80::1%a", ""}, {"CNAME", "", ""}, {"CNAME", "a b", ""}, {"MX", "70000 a", ""},
	{"TXT", "bare", ""}, {"TXT", `"open`, ""}, {"TXT", `"` + strings.Repeat("a", 256) + `"`, ""},
	{"DS", "1 13 2 xyz", ""}, {"SSHFP", `\# 1 00`, ""}, {"HTTPS", "1 . \n$INCLUDE x", ""}, {"OPT", "1", ""},
}

func TestParse(t *testing.T) {
	for _, tt := range values {
		got := ""
		rr, err := Parse(tt.kind, tt.in)
		if err == nil {
			got = strings.TrimPrefix(rr.String(), rr.Header().String())
		}
		if got != tt.want {
			t.Errorf("Parse(%s, %q) = %q, %v; want %q", tt.kind, tt.in, got, err, tt.want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, v := range values {
		f.Add(v.kind, v.in)
	}
	f.Fuzz(func(t *testing.T, kind, text string) {
		if rr, err := Parse(kind, text); err == nil && (rr.Header().Rrtype != dns.StringToType[kind] || !survivesWire(rr)) {
			t.Errorf("Parse(%s, %q) = %v", kind, text, rr)
		}
		if name, err := Normalize(text); err == nil {
			if again, err := Normalize(Format(name)); again != name {
				t.Errorf("%q is listed as %q, which is %q, %v", name, Format(name), again, err)
			}
		}
	})
}
