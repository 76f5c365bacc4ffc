package bucket

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"

	"eucad/api/console/page"
	"eucad/api/console/ui"
)

// maxEmptying is how long one request keeps deleting. Proxies commonly wait for a minute.
const maxEmptying = 30 * time.Second

// maxBatch keeps the body of DeleteObjects within its size limit, even if XML escapes every character of each key.
const maxBatch = 500

// A version is a version of an object, or a delete marker.
type version struct {
	Key string
	ID  string `xml:"VersionId"`
}

func (b *bucket) emptyButton() ui.Action {
	return b.action("Empty bucket", b.url+"/empty", "s3:DeleteObjectVersion").As(ui.Danger)
}

func emptyForm(r *page.Request) (*ui.Page, error) {
	b := of(r)
	return ui.Confirmation{Verb: "Empty", What: "the bucket " + b.name, Parent: ui.Link(b.name, b.url),
		Body: []ui.Component{ui.Notice{Tone: ui.Bad,
			Text: "This permanently deletes all objects, with all their versions, delete markers and incomplete uploads."}},
		Permission: b.permission("s3:DeleteObjectVersion"),
		Fields: []ui.Field{{Name: "confirmation", Label: "Enter the bucket's name to confirm",
			Required: true}}}.Page(), nil
}

func empty(r *page.Request) (page.Outcome, error) {
	b := of(r)
	if r.Value("confirmation") != b.name {
		return page.Outcome{}, page.Invalid("confirmation", "Enter %s. Nothing was deleted.", b.name)
	}
	e := emptying{bucket: b, until: time.Now().Add(maxEmptying), kept: map[string]bool{}}
	err := e.deleteObjects()
	if err == nil {
		if err = e.abortUploads(); ui.Denied(err) && e.failures == nil {
			return page.Partly(b.url, "Deleted all objects, but could not look for incomplete uploads.", err), nil
		}
	}
	if err == nil && e.failures == nil {
		return page.Done(b.url, "Emptied the bucket. Versions deleted: %d.", e.deleted), nil
	}
	n := &ui.Notice{Tone: ui.Bad, Text: "These failed:", Items: firstFew(e.failures),
		Title: fmt.Sprintf("The bucket is not empty yet. Versions deleted: %d.", e.deleted)}
	if errors.Is(err, errOutOfTime) {
		n.Tone, n.Text = ui.Warning, "Confirm again to continue."
	} else if err != nil {
		n.Items = append(n.Items, ui.Text(ui.Failed(err).Text))
	}
	return page.Outcome{URL: b.url + "/empty", Message: n}, nil
}

// An emptying deletes what it can of a bucket's content. Its methods return only the errors that end it.
type emptying struct {
	*bucket
	until time.Time

	deleted  int             // versions
	kept     map[string]bool // keys with a failure
	failures []ui.Value      // one for each of them
}

var errOutOfTime = errors.New("out of time")

func (e *emptying) fail(key, why string) {
	if !e.kept[key] {
		e.kept[key], e.failures = true, append(e.failures, ui.Text(display(key)+": "+why))
	}
}

// A contentPage is a page of versions or of multipart uploads. Its keys are URL-encoded.
type contentPage struct {
	Version      []version
	DeleteMarker []struct {
		version
		IsLatest bool
	}
	Upload []struct {
		Key string
		ID  string `xml:"UploadId"`
	}

	IsTruncated bool
	NextKey     string `xml:"NextKeyMarker"`
	NextVersion string `xml:"NextVersionIdMarker"`
	NextUpload  string `xml:"NextUploadIdMarker"`
}

func (e *emptying) eachPage(subresource string, do func(*contentPage) error) error {
	var p contentPage
	for time.Now().Before(e.until) {
		params := page.Params("encoding-type", "url", "key-marker", decode(p.NextKey),
			"version-id-marker", p.NextVersion, "upload-id-marker", p.NextUpload)
		p = contentPage{}
		if err := e.get(subresource, params, &p); err != nil {
			return err
		}
		if err := do(&p); err != nil || !p.IsTruncated {
			return err
		}
	}
	return errOutOfTime
}

// deleteObjects repeats its pass until one finds nothing or leaves something, because clients may still be writing.
func (e *emptying) deleteObjects() error {
	for {
		before := e.deleted
		if err := e.deletePass(); err != nil || e.failures != nil || e.deleted == before {
			return err
		}
	}
}

// deletePass removes a key's current delete marker only once its other versions are gone. Otherwise a locked version
// would make a deleted object readable again.
func (e *emptying) deletePass() error {
	var waiting []version // the marker of a key whose versions may continue on the next page
	return e.eachPage("versions", func(p *contentPage) error {
		versions, current := p.Version, waiting
		for _, m := range p.DeleteMarker {
			if m.IsLatest {
				current = append(current, m.version)
			} else {
				versions = append(versions, m.version)
			}
		}
		if err := e.deleteVersions(versions); err != nil {
			return err
		}
		waiting = nil
		if last := len(current) - 1; p.IsTruncated && last >= 0 && current[last].Key == p.NextKey {
			current, waiting = current[:last], current[last:]
		}
		return e.deleteVersions(slices.DeleteFunc(current, func(m version) bool { return e.kept[decode(m.Key)] }))
	})
}

func (e *emptying) abortUploads() error {
	return e.eachPage("uploads", func(p *contentPage) error {
		for _, u := range p.Upload {
			e.deleteOne(decode(u.Key), "uploadId", u.ID)
		}
		return nil
	})
}

// deleteOne deletes a version or an upload, and reports whether it could.
func (e *emptying) deleteOne(key, parameter, id string) bool {
	err := e.r.S3(page.S3Request{Method: http.MethodDelete, Bucket: e.name, Key: key,
		Query: page.Params(parameter, id)}, nil)
	if err != nil {
		e.fail(key, ui.Failed(err).Text)
	}
	return err == nil
}

// deleteVersions deletes in batches. Keys that XML may be unable to hold get a request each.
func (e *emptying) deleteVersions(versions []version) error {
	var plain []version
	for _, v := range versions {
		if v.Key = decode(v.Key); !strings.ContainsFunc(v.Key, func(c rune) bool { return !unicode.IsPrint(c) }) {
			plain = append(plain, v)
		} else if e.deleteOne(v.Key, "versionId", v.ID) {
			e.deleted++
		}
	}
	for batch := range slices.Chunk(plain, maxBatch) {
		if err := e.deleteBatch(batch); err != nil {
			return err
		}
	}
	return nil
}

func (e *emptying) deleteBatch(versions []version) error {
	body, _ := xml.Marshal(struct { // strings cannot fail
		XMLName xml.Name `xml:"Delete"`
		Object  []version
	}{Object: versions})
	sum := md5.Sum(body)
	var out struct {
		Deleted []struct{}
		Error   []struct{ Key, Message string }
	}
	err := e.r.S3(page.S3Request{Method: http.MethodPost, Bucket: e.name, Query: url.Values{"delete": {""}},
		Header: http.Header{"Content-Md5": {base64.StdEncoding.EncodeToString(sum[:])}},
		Body:   bytes.NewReader(body), Size: int64(len(body))}, &out)
	e.deleted += len(out.Deleted)
	for _, refused := range out.Error {
		e.fail(refused.Key, refused.Message)
	}
	return err
}
