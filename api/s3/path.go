package s3

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"
)

// plusAsSpace decodes a path as S3 does. The path has been decoded without error before.
func plusAsSpace(escaped string) string {
	path, _ := url.QueryUnescape(escaped)
	return strings.TrimPrefix(path, "/")
}

// spacedKey returns c.key with a space for each "+" that the request's path does not encode.
func (c *call) spacedKey() string {
	if !strings.Contains(c.key, "+") {
		return c.key
	}
	path := plusAsSpace(cmp.Or(c.URL.RawPath, c.URL.EscapedPath()))
	return path[len(path)-len(c.key):]
}

// readPlus decides what "+" in the path means. A signature of version 4 covers that, so nobody can point a
// presigned URL at the other key.
func (c *call) readPlus() {
	switch {
	case c.body.LiteralPlus:
	case c.signature != signatureV4 && (c.Method == http.MethodGet || c.Method == http.MethodHead):
		c.key = c.storedKey(c.name, c.spacedKey(), c.key, "")
	default:
		c.key = c.spacedKey()
	}
}

// storedKey returns spaced, unless only literal exists, with one of the suffixes. Earlier releases read "+" as a
// plus, and links to their objects must keep working.
func (c *call) storedKey(bucket, spaced, literal string, suffixes ...string) string {
	b, err := c.s.bucket(bucket)
	if spaced == literal || err != nil {
		return spaced
	}
	for _, key := range []string{spaced, literal} {
		for _, suffix := range suffixes {
			if v, err := c.s.Store.Find(c.Context(), b, key+suffix, ""); v.Marker || statusOf(err) != http.StatusNotFound {
				return key
			}
		}
	}
	return spaced
}

func escapeKey(key string) string {
	return strings.ReplaceAll((&url.URL{Path: key}).EscapedPath(), "+", "%2B")
}

// location returns the URL of the request's object.
func (c *call) location() string {
	if c.s.BucketOfHost(c.Host) != "" {
		return c.scheme() + "://" + c.Host + "/" + escapeKey(c.key)
	}
	return c.scheme() + "://" + c.Host + "/" + c.name + "/" + escapeKey(c.key)
}
