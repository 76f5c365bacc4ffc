package record

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/miekg/dns"
)

const maxName = 255 // bytes on the wire

// Normalize returns the canonical form of a name in Route 53's notation, whose escapes are octal. That form is what
// package dns reads from the wire, in lower case: it ends in a dot, and a wildcard is "*".
//
// A label can contain a dot, as the names of DNS-SD do. Use Parent to split such a name.
func Normalize(name string) (string, error) {
	var wire []byte
	for label := range strings.SplitSeq(strings.TrimSuffix(name, "."), ".") {
		if strings.ContainsFunc(label, func(r rune) bool { return r <= ' ' || r > '~' }) {
			return "", errors.New("UnsupportedCharacter (Value contains unsupported characters)")
		}
		raw, err := unescape(label)
		switch {
		case err != nil:
			return "", err
		case raw == "":
			return "", errors.New("DomainLabelEmpty (Domain label is empty)")
		case len(raw) > 63:
			return "", errors.New("DomainLabelTooLong (Domain label is too long)")
		}
		wire = append(append(wire, byte(len(raw))), raw...)
	}
	if len(wire) >= maxName {
		return "", errors.New("DomainNameTooLong (Domain name is too long)")
	}
	out, _, err := dns.UnpackDomainName(append(wire, 0), 0)
	return strings.ToLower(out), err
}

// NormalizeHost is Normalize for a host, a zone or a certificate's name, in which every dot must end a label.
func NormalizeHost(name string) (string, error) {
	if strings.Contains(name, `\056`) {
		return "", errors.New("UnsupportedCharacter (A label contains an escaped dot)")
	}
	return Normalize(name)
}

// Format returns a canonical name as Route 53 lists it: `\052.example.com.`
func Format(name string) string {
	var b strings.Builder
	for i := 0; i < len(name); i++ {
		c, endsLabel := name[i], name[i] == '.'
		if c == '\\' && i+1 < len(name) {
			if n, err := strconv.ParseUint(name[i+1:min(i+4, len(name))], 10, 8); err == nil {
				c, i = byte(n), i+3
			} else {
				c, i = name[i+1], i+1
			}
		}
		if 'a' <= c && c <= 'z' || '0' <= c && c <= '9' || c == '-' || c == '_' || endsLabel {
			b.WriteByte(c)
		} else {
			fmt.Fprintf(&b, `\%03o`, c)
		}
	}
	return b.String()
}

// Parent returns a canonical name without its first label, and "" for a top-level domain.
func Parent(name string) string {
	next, _ := dns.NextLabel(name, 0)
	return name[min(next, len(name)):]
}

// Within reports whether name is domain or lies below it. Both are canonical.
func Within(name, domain string) bool {
	for len(name) > len(domain) {
		name = Parent(name)
	}
	return name == domain
}

// NameServers returns the canonical names of the name servers of a cloud's public zones. Each has the addresses of all
// heads, so a zone's NS records stay right when heads come and go.
func NameServers(cloudDomain string) []string {
	domain := dns.CanonicalName(cloudDomain)
	return []string{"ns1." + domain, "ns2." + domain, "ns3." + domain, "ns4." + domain}
}

// MinNameServers is how many of them a delegation needs. Zones have four only because templates expect AWS's number.
const MinNameServers = 2

// unescape replaces Route 53's escapes: three octal digits, or any other character, after a backslash.
func unescape(s string) (string, error) {
	var b strings.Builder
	for {
		before, after, found := strings.Cut(s, `\`)
		b.WriteString(before)
		if !found {
			return b.String(), nil
		}
		if after != "" && (after[0] < '0' || after[0] > '9') {
			b.WriteByte(after[0])
			s = after[1:]
			continue
		}
		n, err := strconv.ParseUint(after[:min(3, len(after))], 8, 8)
		if err != nil || len(after) < 3 {
			return "", errors.New("InvalidEscapeSequence (An escape must have three octal digits)")
		}
		b.WriteByte(byte(n))
		s = after[3:]
	}
}
