package support

import (
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"eucad/store/base/lazy"
	"eucad/store/base/textfile"
)

const (
	redacted = "[redacted]"

	minSecret     = 4 // bytes; removing a shorter one would garble the text, and so reveal it
	maxSecretFile = 64 << 10
)

var (
	secretVariable = lazy.Regexp(`(?i)pass|secret|token|access_key|^EUCAD_NOTIFY$`)
	urlPassword    = lazy.Regexp(`^(?:\w+://)?[^:/]*:(.+)@|password=([^&\s]+)`)

	// The first group of each of these patterns stays.
	urlUser     = lazy.Regexp(`(://)[^\s"]*@`)
	urlQuery    = lazy.Regexp(`(://[^\s"?]*\?)[^\s"\\]+`)
	privateKey  = lazy.Regexp(`(PRIVATE KEY-----)(?:\\[nr]|[A-Za-z0-9+/=\s])+-----END`)
	joinToken   = lazy.Regexp(`(eucad1\.)[\w-]{16,}`)
	accessKeyID = lazy.Regexp(`(A[KS]IA)[A-Z0-9]{16}`)
	password    = lazy.Regexp(`(assword=|ASSWORD=)(?:"(?:\\.|[^"\\\n])*"|'[^'\n]*'|[^\s"\\]+)`)

	// A long word that is only a path or the name of an action is no key.
	notRandom = lazy.Regexp(`^(?:(?:[A-Z][a-z]+[0-9]?)+|[a-z0-9]{0,24}(?:/[a-z0-9]{0,24})+)$`)
)

// A Scrubber removes this host's passwords from text, and whatever looks like a key. eucad logs no secrets, but its
// errors quote other programs and malformed settings.
type Scrubber struct{ known *strings.Replacer }

// NewScrubber learns the secrets in this process's environment, in more variables, and in the files that they name.
func NewScrubber(more ...Variables) *Scrubber {
	secrets := secretsOf("PGPASSFILE", cmp.Or(os.Getenv("HOME"), "/root")+"/.pgpass")
	for _, entry := range os.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		secrets = append(secrets, secretsOf(name, value)...)
	}
	for _, variables := range more {
		for name, value := range variables {
			secrets = append(secrets, secretsOf(name, value)...)
		}
	}
	var forms, pairs []string
	for _, s := range secrets {
		if len(s) >= minSecret {
			forms = append(forms, encodings(s)...)
		}
	}
	slices.SortFunc(forms, func(a, b string) int { return len(b) - len(a) }) // one may begin with another
	for _, form := range forms {
		pairs = append(pairs, form, redacted)
	}
	return &Scrubber{strings.NewReplacer(pairs...)}
}

func secretsOf(name, value string) (secrets []string) {
	for _, m := range urlPassword().FindAllStringSubmatch(value, -1) {
		decoded, _ := url.PathUnescape(m[1] + m[2])
		secrets = append(secrets, m[1]+m[2], decoded)
	}
	if !secretVariable.MatchString(name) || publicValue(name, value) == value {
		return secrets
	}
	info, err := os.Stat(value)
	if err != nil || !info.Mode().IsRegular() || info.Size() > maxSecretFile {
		return append(secrets, value)
	}
	f, _ := textfile.Read(value) // eucad cannot have used a file that it cannot read
	for line := range strings.Lines(f.Text) {
		if fields := strings.SplitN(line, ":", 5); name == "PGPASSFILE" {
			line = strings.NewReplacer(`\:`, ":", `\\`, `\`).Replace(fields[len(fields)-1])
		}
		secrets = append(secrets, strings.TrimSpace(line))
	}
	return secrets
}

// encodings returns the forms in which a message may quote a secret.
func encodings(secret string) []string {
	inner := func(quoted string) string { return quoted[1 : len(quoted)-1] }
	inJSON, _ := json.Marshal(secret)
	quoted, inHex := inner(strconv.Quote(secret)), hex.EncodeToString([]byte(secret))
	forms := []string{secret, quoted, inner(strconv.Quote(quoted)), inner(string(inJSON)), inHex, strings.ToUpper(inHex),
		url.QueryEscape(secret), url.PathEscape(secret), url.User(secret).String()}
	// Inside longer Base64, as in a login, it has one of three offsets. The characters at its edges vary.
	for offset := range 3 {
		b := append(make([]byte, offset), secret...)
		for _, e := range []*base64.Encoding{base64.StdEncoding, base64.URLEncoding} {
			forms = append(forms, e.EncodeToString(b)[(offset*8+5)/6:len(b)*8/6])
		}
	}
	return forms
}

// Text returns text without secrets. Keys come first, because a short password could match inside one and split it.
func (s *Scrubber) Text(text string) string {
	const keepFirst = "${1}" + redacted
	text = privateKey().ReplaceAllString(text, keepFirst+"-----END")
	text = joinToken().ReplaceAllString(text, keepFirst)
	text = accessKeyID().ReplaceAllString(text, keepFirst)
	text = s.known.Replace(withoutKeys(text))
	text = urlUser().ReplaceAllString(text, keepFirst+"@")
	text = urlQuery().ReplaceAllString(text, keepFirst)
	return password().ReplaceAllString(text, keepFirst)
}

// withoutKeys removes the words in Base64 or hex, also URL-encoded, that are as long as a secret access key or longer.
func withoutKeys(text string) string {
	const minKey = 40
	inWord := func(c byte) bool {
		return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '+' || c == '/' || c == '%'
	}
	var out strings.Builder
	for text != "" {
		end := 1
		if text[0] == '\\' { // an escape sequence stays whole, so that JSON remains valid
			end = min(2, len(text))
		}
		for inWord(text[0]) && end < len(text) && inWord(text[end]) {
			end++
		}
		if word := text[:end]; end >= minKey && !notRandom.MatchString(word) {
			out.WriteString(redacted)
		} else {
			out.WriteString(word)
		}
		text = text[end:]
	}
	return out.String()
}
