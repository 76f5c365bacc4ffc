package query

import (
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"eucad/store/cloud"
)

// Limits of a request. They are far above what clients send (16 KiB of user
// data are 22 KiB of base64, and 30 KiB when every byte is escaped) and far
// below what could hurt.
const (
	MaxBody       = 1 << 20 // bytes of a body, unless its action takes more
	MaxLargeBody  = 8 << 20 // bytes of any body or query string
	maxParams     = 10_000  // parameters, or one for each bytesPerParam of a form, as PutMetricData needs
	bytesPerParam = 32
	maxDepth      = 12      // parts of a name; the deepest name of EC2 has 9
	maxName       = 512     // bytes of a name
	maxIndex      = 1 << 20 // highest N of Name.N
)

// param is one decoded name=value pair.
type param struct{ name, value string }

// A Form is the parameters of a request.
type Form []param

// Add appends a parameter.
func (ps Form) Add(name, value string) Form { return append(ps, param{name, value}) }

// Get returns the value of the named parameter, "" when it was not given.
func (ps Form) Get(name string) string {
	for i := range ps {
		if ps[i].name == name {
			return ps[i].value
		}
	}
	return ""
}

// Encode returns the parameters as the body of a request.
func (ps Form) Encode() []byte {
	var b []byte
	for i, p := range ps {
		if i > 0 {
			b = append(b, '&')
		}
		b = append(append(append(b, url.QueryEscape(p.name)...), '='), url.QueryEscape(p.value)...)
	}
	return b
}

// Without removes the named parameter.
func (ps Form) Without(name string) Form {
	return slices.DeleteFunc(ps, func(p param) bool { return p.name == name })
}

// DryRun returns the value of that parameter.
func (ps Form) DryRun() (bool, error) {
	var d Decoder
	v := ps.Get("DryRun")
	return Val(d.Bool(&Node{Path: "DryRun", Value: v, has: v != ""})), d.Err()
}

// AppendCanonical appends what a retry of a normalized form has in common with its first try.
func (ps Form) AppendCanonical(b []byte) []byte {
	for _, p := range ps {
		if p.name != "ClientToken" && p.name != "DryRun" {
			b = append(append(append(append(b, 0), p.name...), 0), p.value...)
		}
	}
	return b
}

// Parse appends the parameters of an application/x-www-form-urlencoded
// string to ps. Unlike url.ParseQuery it takes a raw ';' for an ordinary
// character, as AWS and its clients do.
func (ps Form) Parse(s string) (Form, error) {
	if len(s) > MaxLargeBody {
		return nil, cloud.Faultf("InvalidRequest", "The request is larger than %d bytes.", MaxLargeBody)
	}
	limit := max(maxParams, len(s)/bytesPerParam)
	for s != "" {
		var pair string
		pair, s, _ = strings.Cut(s, "&")
		if pair == "" {
			continue
		}
		if len(ps) >= limit {
			return nil, cloud.Faultf("InvalidQueryParameter", "The request has more than %d parameters.", limit)
		}
		k, v, _ := strings.Cut(pair, "=")
		k, ok1 := unescape(k)
		v, ok2 := unescape(v)
		if !ok1 || !ok2 {
			return nil, cloud.Faultf("MalformedQueryString", "The parameter %s is not properly percent-encoded UTF-8.",
				cloud.Clip(pair))
		}
		if !writable(k) || !writable(v) {
			return nil, cloud.Faultf("InvalidCharacter",
				"The parameter %s contains a control character.", cloud.Clip(k))
		}
		if len(k) > maxName || strings.Count(k, ".") >= maxDepth {
			return nil, cloud.Faultf("InvalidQueryParameter", "The parameter name %s is too long.", cloud.Clip(k))
		}
		ps = append(ps, param{k, v})
	}
	return ps, nil
}

// unescape decodes percent escapes and '+'. It reports whether s is valid and
// the result is UTF-8. Without escapes it does not allocate.
func unescape(s string) (string, bool) {
	if strings.IndexByte(s, '%') < 0 && strings.IndexByte(s, '+') < 0 {
		return s, utf8.ValidString(s)
	}
	b := make([]byte, 0, len(s))
	for i := 0; i < len(s); i++ {
		switch c := s[i]; c {
		case '+':
			b = append(b, ' ')
		case '%':
			if i+2 >= len(s) {
				return "", false
			}
			hi, lo := unhex(s[i+1]), unhex(s[i+2])
			if hi < 0 || lo < 0 {
				return "", false
			}
			b = append(b, byte(hi<<4|lo))
			i += 2
		default:
			b = append(b, c)
		}
	}
	return string(b), utf8.Valid(b)
}

// writable reports whether XML 1.0 can write all of s, which is UTF-8. AppendText
// would show another character in place of one that it can't, and who then asks
// for what is shown does not find it.
func writable(s string) bool {
	for i := range len(s) {
		if c := s[i]; c < ' ' && c != '\t' && c != '\n' && c != '\r' {
			return false
		}
	}
	return !strings.Contains(s, "\uFFFE") && !strings.Contains(s, "\uFFFF")
}

func unhex(c byte) int {
	switch {
	case '0' <= c && c <= '9':
		return int(c - '0')
	case 'a' <= c && c <= 'f':
		return int(c-'a') + 10
	case 'A' <= c && c <= 'F':
		return int(c-'A') + 10
	}
	return -1
}

// sortParams orders parameters so that those of one struct or list stand
// together: by name, with '.' below every other character. It refuses one that
// is there twice, whichever it is: of two, each reader might take another.
func sortParams(ps []param) error {
	slices.SortFunc(ps, func(a, b param) int { return compareNames(a.name, b.name) })
	for i := 1; i < len(ps); i++ {
		if ps[i].name == ps[i-1].name {
			return cloud.Faultf("InvalidQueryParameter", "The parameter %s was given twice.", cloud.Clip(ps[i].name))
		}
	}
	return nil
}

func compareNames(a, b string) int {
	for i := range min(len(a), len(b)) {
		x, y := a[i], b[i]
		switch {
		case x == y:
			continue
		case x == '.':
			return -1
		case y == '.':
			return 1
		}
		return int(x) - int(y)
	}
	return len(a) - len(b)
}
