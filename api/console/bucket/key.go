package bucket

import (
	"net/url"
	"strconv"
	"strings"
	"unicode"

	"eucad/api/console/page"
	"eucad/api/console/ui"
)

// encode returns a key or a prefix as the value of a parameter. HTML and forms change line ends and NUL
// characters, which would turn one key into another, so control characters are percent-encoded.
func encode(key string) string {
	var b strings.Builder
	for _, c := range key {
		if c == '%' || unicode.IsControl(c) {
			b.WriteString(url.PathEscape(string(c)))
		} else {
			b.WriteRune(c)
		}
	}
	return b.String()
}

// decode undoes encode. A percent sign that encode cannot have written is taken literally.
func decode(value string) string {
	if key, err := url.PathUnescape(value); err == nil {
		return key
	}
	return value
}

// parameter returns the key or the prefix in a parameter of the URL. Blanks at its ends are part of it.
func parameter(r *page.Request, name string) string { return decode(r.URL.Query().Get(name)) }

// requiredKey returns the URL's key. Without one, a request would be about the bucket instead.
func requiredKey(r *page.Request) (string, error) {
	if key := parameter(r, "key"); key != "" {
		return key, nil
	}
	return "", page.Invalid("key", "The URL does not name an object.")
}

// display returns a key as people can read it: in quotes if it has characters that would be invisible.
func display(key string) string {
	if key != strings.TrimSpace(key) || strings.ContainsFunc(key, func(c rune) bool { return !unicode.IsPrint(c) }) {
		return strconv.Quote(key)
	}
	return key
}

// split returns the folder that a key or another folder is in, and the rest.
func split(key string) (folder, name string) {
	i := strings.LastIndex(strings.TrimSuffix(key, "/"), "/") + 1
	return key[:i], key[i:]
}

func (b *bucket) folderURL(prefix string) string { return page.URL(b.url, "prefix", encode(prefix)) }

func (b *bucket) keyURL(path, key string) string { return page.URL(b.url+path, "key", encode(key)) }

func (b *bucket) folderLink(prefix string) ui.Value {
	return ui.Link(display(b.name+"/"+prefix), b.folderURL(prefix))
}
