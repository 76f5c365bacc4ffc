package bucket

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode"

	"eucad/api/console/page"
	"eucad/api/console/ui"
)

// maxEmptying is how long one request keeps deleting. Proxies commonly wait for a minute.
const maxEmptying = 30 * time.Second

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
	return &ui.Page{Title: "Empty the bucket " + b.name + "?", Parent: ui.Link(b.name, b.url),
		Body: []ui.Component{ui.Notice{Tone: ui.Bad,
			Text: "This permanently deletes all objects, with all their versions and delete markers."}},
		Form: &ui.Form{Submit: "Empty", Danger: true, Permission: b.permission("s3:DeleteObjectVersion"),
			Fields: []ui.Field{{Name: "confirmation", Label: "Enter the bucket's name to confirm", Required: true}}}}, nil
}

func empty(r *page.Request) (page.Outcome, error) {
	b := of(r)
	if r.Value("confirmation") != b.name {
		return page.Outcome{}, page.Invalid("confirmation", "Enter %s. Nothing was deleted.", b.name)
	}
	deleted := 0
	var failures []ui.Value
	for start := time.Now(); failures == nil && time.Since(start) < maxEmptying; {
		var out struct{ Version, DeleteMarker []version }
		if err := b.get("versions", page.Params("encoding-type", "url"), &out); err != nil {
			failures = []ui.Value{ui.Text(ui.Failed(err).Text)}
			break
		}
		versions := append(out.Version, out.DeleteMarker...)
		if len(versions) == 0 {
			return page.Done(b.url, "Emptied the bucket. Versions deleted: %d.", deleted), nil
		}
		var n int
		n, failures = b.deleteVersions(versions)
		deleted += n
	}
	n := &ui.Notice{Tone: ui.Warning, Text: "Confirm again to continue.",
		Title: fmt.Sprintf("The bucket is not empty yet. Versions deleted: %d.", deleted)}
	if failures != nil {
		n.Tone, n.Text, n.Items = ui.Bad, "These failed:", firstFew(failures)
	}
	return page.Outcome{URL: b.url + "/empty", Message: n}, nil
}

// deleteVersions deletes one page of a listing. Keys that XML may be unable to hold get a request each.
func (b *bucket) deleteVersions(versions []version) (deleted int, failures []ui.Value) {
	var batch struct {
		XMLName xml.Name `xml:"Delete"`
		Object  []version
	}
	for _, v := range versions {
		if v.Key = decode(v.Key); !strings.ContainsFunc(v.Key, func(c rune) bool { return !unicode.IsPrint(c) }) {
			batch.Object = append(batch.Object, v)
		} else if err := b.r.S3(page.S3Request{Method: http.MethodDelete, Bucket: b.name, Key: v.Key,
			Query: page.Params("versionId", v.ID)}, nil); err != nil {
			failures = append(failures, ui.Text(display(v.Key)+": "+ui.Failed(err).Text))
		} else {
			deleted++
		}
	}
	if batch.Object == nil {
		return deleted, failures
	}
	body, _ := xml.Marshal(batch) // strings cannot fail
	sum := md5.Sum(body)
	var out struct {
		Deleted []struct{}
		Error   []struct{ Key, Message string }
	}
	if err := b.r.S3(page.S3Request{Method: http.MethodPost, Bucket: b.name, Query: url.Values{"delete": {""}},
		Header: http.Header{"Content-Md5": {base64.StdEncoding.EncodeToString(sum[:])}},
		Body:   bytes.NewReader(body), Size: int64(len(body))}, &out); err != nil {
		failures = append(failures, ui.Text(ui.Failed(err).Text))
	}
	for _, e := range out.Error {
		failures = append(failures, ui.Text(display(e.Key)+": "+e.Message))
	}
	return deleted + len(out.Deleted), failures
}
