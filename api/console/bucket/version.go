package bucket

import (
	"cmp"
	"encoding/xml"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
)

// maxScanned is the number of versions among which one page looks for deleted objects. S3 cannot list only those.
const maxScanned = 1000

// A versionEntry is an element of ListObjectVersions' answer.
type versionEntry struct {
	XMLName xml.Name
	object
	ID       string `xml:"VersionId"`
	IsLatest bool
}

func (v *versionEntry) isMarker() bool { return v.XMLName.Local == "DeleteMarker" }

// A versionPage is one page of ListObjectVersions.
type versionPage struct {
	Entries []versionEntry `xml:",any"` // one list keeps the order of versions and delete markers
	Folders []string       `xml:"CommonPrefixes>Prefix"`

	IsTruncated bool
	NextKey     string `xml:"NextKeyMarker"`
	NextVersion string `xml:"NextVersionIdMarker"`
}

// listVersions returns the page that starts where the URL says.
func (b *bucket) listVersions(prefix, delimiter string, limit int) (p versionPage, err error) {
	err = b.get("versions", page.Params("encoding-type", "url", "prefix", prefix, "delimiter", delimiter,
		"key-marker", parameter(b.r, "after"), "version-id-marker", b.r.Value("after-version"),
		"max-keys", strconv.Itoa(limit)), &p)
	p.Entries = slices.DeleteFunc(p.Entries, func(v versionEntry) bool { return v.ID == "" }) // other elements
	for i := range p.Entries {
		p.Entries[i].Key = decode(p.Entries[i].Key)
	}
	for i := range p.Folders {
		p.Folders[i] = decode(p.Folders[i])
	}
	p.NextKey = decode(p.NextKey)
	return p, err
}

// nextURL returns that of the next page, with further pairs of names and values.
func (p *versionPage) nextURL(path string, pairs ...string) string {
	return page.URL(path, append(pairs, "after", encode(p.NextKey), "after-version", p.NextVersion)...)
}

// versionSection lists an object's versions, the newest first, and reports whether it has any.
func (b *bucket) versionSection(key string) (_ ui.Section, found bool) {
	p, err := b.listVersions(key, "/", page.PageSize) // a key sorts before the longer ones that start with it
	if err != nil {
		return ui.Box("Versions", ui.Failed(err)), false
	}
	t := ui.Table{Label: "Versions", Columns: []string{"Version", "Size", "Modified", ""},
		Empty: ui.Empty{Text: "No older versions."}}
	for _, v := range p.Entries {
		if v.Key == key {
			t.Add("", b.versionCells(v)...)
		}
	}
	s := ui.Box(t.Label, t)
	if p.IsTruncated && p.NextKey == key {
		s.Actions = []ui.Action{{Label: "Older versions", URL: p.nextURL(b.url+"/object", "key", encode(key))}}
	}
	return s, t.Rows != nil
}

func (b *bucket) versionCells(v versionEntry) []ui.Value {
	button := func(label, path, action string) ui.Action {
		return b.action(label, page.URL(b.url+path, "key", encode(v.Key), "version", v.ID), action)
	}
	id, size := ui.Mono(v.ID), ui.Text("Delete marker")
	if v.IsLatest {
		id.Note = "current"
	}
	var buttons []ui.Action
	if !v.isMarker() {
		size, buttons = ui.Bytes(v.Size), []ui.Action{button("Download version", "/content", "s3:GetObjectVersion")}
	}
	if !v.isMarker() && !v.IsLatest {
		buttons = append(buttons, button("Restore", "/restore-version", "s3:PutObject"))
	}
	buttons = append(buttons, button("Delete version", "/delete-version", "s3:DeleteObjectVersion").As(ui.Danger))
	return []ui.Value{id, size, ui.Time(v.LastModified), ui.Buttons(buttons...)}
}

// deletedObjects lists the keys in a folder whose current version is a delete marker.
func deletedObjects(r *page.Request) (*ui.Page, error) {
	b, prefix, search := of(r), parameter(r, "prefix"), r.URL.Query().Get("q")
	path := b.url + "/deleted"
	p, err := b.listVersions(prefix+search, "/", maxScanned)
	t := ui.Table{Label: "Deleted objects", Columns: []string{"Name", "Deleted"},
		Empty:    ui.Empty{Text: "This folder has no deleted objects."},
		Controls: &ui.Controls{Path: path, Search: search, SearchLabel: "Search by start of name", Narrowed: search != ""}}
	if prefix != "" {
		t.Controls.Kept = []ui.Option{{Label: "prefix", Value: encode(prefix)}}
	}
	for _, folder := range p.Folders {
		t.Add("", ui.Link(display(strings.TrimPrefix(folder, prefix)), page.URL(path, "prefix", encode(folder))),
			ui.Text("Folder"))
	}
	for _, v := range p.Entries {
		if v.isMarker() && v.IsLatest {
			t.Add("", ui.Link(display(cmp.Or(strings.TrimPrefix(v.Key, prefix), v.Key)), b.keyURL("/object", v.Key)),
				ui.Time(v.LastModified))
		}
	}
	out := &ui.Page{Title: "Deleted objects", Parent: b.folderLink(prefix),
		Intro: "Open an object to download or restore one of its versions. Folders are listed because they may have some."}
	if p.IsTruncated {
		t.Empty.Text = "None so far. The rest of the folder has not been searched."
		out.Actions = []ui.Action{{Label: "Search further", URL: p.nextURL(path, "prefix", encode(prefix), "q", search)}}
	}
	out.Body = []ui.Component{t}
	return out, err
}

// requiredVersion returns the URL's key and version. Without a version, a request would be about the current one.
func requiredVersion(r *page.Request) (key, version string, err error) {
	key, err = requiredKey(r)
	if version = r.Value("version"); err == nil && version == "" {
		err = page.Invalid("version", "The URL does not name a version.")
	}
	return key, version, err
}

func (b *bucket) objectLink(key string) ui.Value {
	return ui.Link(display(key), b.keyURL("/object", key))
}

func restoreForm(r *page.Request) (*ui.Page, error) {
	b := of(r)
	key, version, err := requiredVersion(r)
	c := ui.Confirmation{Verb: "Restore", What: "the version " + version, Parent: b.objectLink(key),
		Effect:     "A copy of it becomes the current version. The other versions stay.",
		Permission: b.permission("s3:PutObject")}
	if state, _ := b.versioning(); state != "Enabled" { // it may also be unreadable
		c.Effect = "A copy of it becomes the current version. While versioning is suspended, the copy permanently " +
			"replaces any version with the ID null."
	}
	return c.Page(), err
}

func restore(r *page.Request) (page.Outcome, error) {
	b := of(r)
	key, version, err := requiredVersion(r)
	if err != nil {
		return page.Outcome{}, err
	}
	stored, _, err := b.head(key, version)
	if err != nil {
		return page.Outcome{}, err
	}
	source := url.URL{Path: "/" + b.name + "/" + key, RawQuery: page.Params("versionId", version).Encode()}
	h := http.Header{"X-Amz-Copy-Source": {strings.ReplaceAll(source.RequestURI(), "+", "%2B")}}
	// A copy keeps the metadata and the tags, but not these.
	copyHeaders(h, stored, "X-Amz-Storage-Class", "X-Amz-Website-Redirect-Location")
	if stored.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id") != "" {
		copyHeaders(h, stored, "X-Amz-Server-Side-Encryption", "X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id")
	}
	return page.Done(b.objectLink(key).URL, "Restored the version %s.", version),
		r.S3(page.S3Request{Method: http.MethodPut, Bucket: b.name, Key: key, Header: h}, nil)
}

func deleteVersionForm(r *page.Request) (*ui.Page, error) {
	b := of(r)
	key, version, err := requiredVersion(r)
	return ui.Confirmation{Verb: "Delete", What: "the version " + version, Parent: b.objectLink(key),
		Effect: "It is deleted permanently. If it is the current version or delete marker, " +
			"the one before it becomes current.",
		Permission: b.permission("s3:DeleteObjectVersion")}.Page(), err
}

func deleteVersion(r *page.Request) (page.Outcome, error) {
	b := of(r)
	key, version, err := requiredVersion(r)
	if err != nil {
		return page.Outcome{}, err
	}
	call := page.S3Request{Method: http.MethodDelete, Bucket: b.name, Key: key, Query: page.Params("versionId", version)}
	if err := r.S3(call, nil); err != nil {
		return page.Outcome{}, err
	}
	next := b.objectLink(key).URL
	if _, found := b.versionSection(key); !found {
		folder, _ := split(key)
		next = b.folderURL(folder)
	}
	return page.Done(next, "Deleted the version %s.", version), nil
}
