package s3

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"net/http"
	"strings"

	"eucad/store/base/textfile"
	"eucad/store/cloud"
	"eucad/store/object"
)

const namespace = "http://s3.amazonaws.com/doc/2006-03-01/"

// maxSettings bounds the settings of a bucket, in bytes: those of all buckets are in memory.
const maxSettings = 64 << 10

// storeSetting changes a setting of b, within SetBucket. An empty text deletes it.
func storeSetting(b *object.Bucket, what, text string) error {
	if text == "" {
		delete(b.Settings, what)
		return nil
	}
	b.Settings[what] = text
	size := 0
	for _, s := range b.Settings {
		size += len(s)
	}
	if size > maxSettings {
		return cloud.Faultf("EntityTooLarge", "All settings of the bucket would have %d bytes; the maximum is %d.", size,
			maxSettings)
	}
	return nil
}

// storeSettings changes settings of the bucket in one transaction. An empty text deletes one.
func (c *call) storeSettings(changes map[string]string) error {
	return c.s.Store.SetBucket(c.Context(), c.bucket, func(b *object.Bucket) error {
		for what := range changes { // first, so that old texts do not count towards the limit
			delete(b.Settings, what)
		}
		for what, text := range changes {
			if err := storeSetting(b, what, text); err != nil {
				return err
			}
		}
		return nil
	})
}

// set keeps a setting, and answers.
func (c *call) set(what, text string) error {
	if err := c.storeSettings(map[string]string{what: text}); err != nil {
		return err
	}
	if text == "" {
		return c.empty(http.StatusNoContent)
	}
	return c.empty(http.StatusOK)
}

// maxTags is how many a document has at most: there is room for ten thousand parts with all
// their checksums. An empty element of 7 bytes may take a hundred in memory.
const maxTags = 200_000

// parse reads a document of XML.
func parse(text []byte, v any) error {
	if bytes.Count(text, []byte("<")) > maxTags {
		return cloud.Faultf("MalformedXML", "The XML you provided has more than %d tags.", maxTags)
	}
	if err := xml.Unmarshal(text, v); err != nil {
		err = cmp.Or(textfile.CheckUTF8(strings.TrimPrefix(string(text), "\uFEFF")), err)
		return malformedXML("%s", cloud.Clip(err.Error()))
	}
	return nil
}

func malformedXML(format string, args ...any) error {
	return cloud.Faultf("MalformedXML", "The XML you provided was not well-formed or did not validate against our "+
		"published schema: "+format, args...)
}

// documentText returns v as an XML document.
func documentText(v any) string {
	b, _ := xml.Marshal(v) // structs of strings always marshal
	return xml.Header + string(b)
}

// readXML reads the request's body into v.
func (c *call) readXML(v any) error {
	text, err := c.document()
	if err != nil {
		return err
	}
	return parse(text, v)
}

// getter returns a handler that answers with a stored setting, or with the error missing.
func getter(what string, missing error) func(*call) error {
	return func(c *call) error { return c.answerSetting(what, missing) }
}

// deleter returns a handler that deletes a setting.
func deleter(what string) func(*call) error {
	return func(c *call) error { return c.set(what, "") }
}
