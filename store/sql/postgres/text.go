package postgres

import (
	"bytes"
	"encoding/hex"
	"strconv"
	"strings"
	"unicode/utf8"
)

// escape precedes two hexadecimal digits that stand for a byte which PostgreSQL's text cannot hold: NUL,
// or one that is not UTF-8. SQLite holds any string, and clients send such bytes. It is the last code
// point, a noncharacter, so that an escaped \xff still sorts after all ordinary text.
const escape = string(utf8.MaxRune)

// EncodeText returns s as it is stored in a text column.
func EncodeText(s string) []byte {
	out := make([]byte, 0, len(s))
	if utf8.ValidString(s) && strings.IndexByte(s, 0) < 0 && !strings.Contains(s, escape) {
		return append(out, s...)
	}
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		if r == 0 || r == utf8.MaxRune || r == utf8.RuneError && size == 1 {
			size = 1
			out = hex.AppendEncode(append(out, escape...), []byte{s[0]})
		} else {
			out = append(out, s[:size]...)
		}
		s = s[size:]
	}
	return out
}

// decodeText reverses EncodeText. It may return stored itself.
func decodeText(stored []byte) []byte {
	if bytes.IndexByte(stored, escape[0]) < 0 {
		return stored
	}
	var out []byte
	for {
		before, after, found := bytes.Cut(stored, []byte(escape))
		if out = append(out, before...); !found {
			return out
		}
		if b, err := hex.DecodeString(string(after[:min(2, len(after))])); err == nil && len(b) == 1 {
			out, stored = append(out, b[0]), after[2:]
		} else {
			out, stored = append(out, escape...), after
		}
	}
}

// numberPlaceholders turns ? and ?N outside quotes and comments into $N. As in SQLite, a bare ? has the
// number after the highest so far.
func numberPlaceholders(query string) string {
	var out strings.Builder
	highest := 0
	for i := 0; i < len(query); {
		end := i + 1
		switch rest := query[i:]; {
		case rest[0] == '\'' || rest[0] == '"':
			end = skipPast(query, end, rest[0])
		case strings.HasPrefix(rest, "--"):
			end = skipPast(query, end, '\n')
		case rest[0] == '?':
			for end < len(query) && '0' <= query[end] && query[end] <= '9' {
				end++
			}
			n, err := strconv.Atoi(query[i+1 : end])
			if err != nil {
				n = highest + 1
			}
			highest = max(highest, n)
			out.WriteString("$" + strconv.Itoa(n))
			i = end
			continue
		}
		out.WriteString(query[i:end])
		i = end
	}
	return out.String()
}

// skipPast returns the index after the first b in s[from:], or the length of s.
func skipPast(s string, from int, b byte) int {
	if i := strings.IndexByte(s[from:], b); i >= 0 {
		return from + i + 1
	}
	return len(s)
}
