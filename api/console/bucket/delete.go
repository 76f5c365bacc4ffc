package bucket

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
)

const (
	maxDeleted = 1000 // objects in one request, which is also the size of S3's largest page
	maxNamed   = 50   // objects in a notice
)

// A selection is what a deletion is about.
type selection struct {
	folder  string   // in which it was made
	keys    []string // with those in selected folders
	listed  bool     // some keys come from a folder's listing, so they can change while the URL does not
	tooMany bool
}

// digest changes whenever the keys do.
func (s *selection) digest() string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", s.keys))
	return hex.EncodeToString(sum[:])
}

func (b *bucket) selection() (s selection, err error) {
	ids, err := b.r.IDs()
	if err != nil {
		return s, err
	}
	s.folder, _ = split(decode(ids[0]))
	for i := 0; i < len(ids) && !s.tooMany; i++ {
		if key := decode(ids[i]); !strings.HasSuffix(key, "/") {
			s.keys = append(s.keys, key)
		} else if err := s.addFolder(b, key); err != nil {
			return s, err
		}
		s.tooMany = s.tooMany || len(s.keys) > maxDeleted
	}
	return s, nil
}

// addFolder follows S3's pages, because one can be short without being the last.
func (s *selection) addFolder(b *bucket, prefix string) error {
	s.listed = true
	for token := ""; len(s.keys) <= maxDeleted; {
		l, err := b.list(prefix, "", token, maxDeleted)
		for _, o := range l.Objects {
			s.keys = append(s.keys, o.Key)
		}
		if token = l.Next; err != nil || token == "" {
			return err
		}
	}
	return nil
}

func count(n int) string {
	if n == 1 {
		return "1 object"
	}
	return fmt.Sprintf("%d objects", n)
}

func firstFew(items []ui.Value) []ui.Value {
	if more := len(items) - maxNamed; more > 0 {
		return append(items[:maxNamed], ui.Textf("and %d more", more))
	}
	return items
}

// consequence says what deleting does in this bucket.
func (b *bucket) consequence() string {
	switch state, err := b.versioning(); {
	case err != nil:
		return "The bucket's versioning could not be read. Unless it is on, the objects are deleted permanently."
	case state == "Enabled":
		return "Versioning is on, so S3 only hides the objects behind delete markers. " +
			"Their versions stay, use space, and can be restored under Deleted objects."
	case state == "Suspended":
		return "Versioning is suspended. What was written while it was off is deleted permanently. Other versions stay."
	}
	return "Versioning is off, so the objects are deleted permanently."
}

func errTooMany() error {
	return page.Invalid("id", "The console deletes at most %d objects at a time. For more, use aws s3 rm --recursive.",
		maxDeleted)
}

func deleteObjectsForm(r *page.Request) (*ui.Page, error) {
	b := of(r)
	s, err := b.selection()
	if err != nil {
		return nil, err
	}
	c := ui.Confirmation{Verb: "Delete", What: "objects", Parent: b.folderLink(s.folder), Refused: s.tooMany}
	if s.tooMany {
		c.Body = []ui.Component{ui.Notice{Tone: ui.Warning, Text: ui.Failed(errTooMany()).Text}}
		return c.Page(), nil
	}
	var keys []ui.Value
	for _, key := range s.keys {
		keys = append(keys, ui.Mono(display(key)))
	}
	c.Effect, c.Lead, c.Items = b.consequence(), "This deletes "+count(len(keys))+":", firstFew(keys)
	c.Permission, c.Fields = b.permission("s3:DeleteObject"),
		[]ui.Field{{Name: "plan", Type: ui.Hidden, Value: s.digest()}}
	return c.Page(), nil
}

// deleteObjects sends a request for each key, because the XML of DeleteObjects cannot hold every key.
func deleteObjects(r *page.Request) (page.Outcome, error) {
	b := of(r)
	s, err := b.selection()
	if err != nil {
		return page.Outcome{}, err
	}
	if s.tooMany {
		return page.Outcome{}, errTooMany()
	}
	if s.listed && s.digest() != r.Value("plan") {
		return page.Outcome{}, page.Invalid("plan",
			"A folder has changed since this page was shown. Nothing was deleted. Check the list again.")
	}
	var failures []ui.Value
	for _, key := range s.keys {
		if err := r.S3(page.S3Request{Method: http.MethodDelete, Bucket: b.name, Key: key}, nil); err != nil {
			failures = append(failures, ui.Text(display(key)+": "+ui.Failed(err).Text))
		}
	}
	if failures == nil {
		return page.Done(b.folderURL(s.folder), "Deleted %s.", count(len(s.keys))), nil
	}
	return page.Outcome{URL: b.folderURL(s.folder), Message: &ui.Notice{Tone: ui.Bad, Items: firstFew(failures),
		Title: fmt.Sprintf("Deleted %d of %s. These failed:", len(s.keys)-len(failures), count(len(s.keys)))}}, nil
}
