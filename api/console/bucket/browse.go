package bucket

import (
	"cmp"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/api/console/page"
	"eucad/api/console/ui"
)

type object struct {
	Key          string
	Size         int64
	LastModified time.Time
}

// A listing is one page of ListObjectsV2.
type listing struct {
	Objects []object `xml:"Contents"`
	Folders []string `xml:"CommonPrefixes>Prefix"`
	Next    string   `xml:"NextContinuationToken"`
}

func (b *bucket) list(prefix, delimiter, token string, limit int) (l listing, err error) {
	err = b.get("", page.Params("list-type", "2", "encoding-type", "url", // XML cannot hold every key
		"prefix", prefix, "delimiter", delimiter, "continuation-token", token, "max-keys", strconv.Itoa(limit)), &l)
	for i := range l.Objects {
		l.Objects[i].Key = decode(l.Objects[i].Key)
	}
	for i := range l.Folders {
		l.Folders[i] = decode(l.Folders[i])
	}
	return l, err
}

func browse(r *page.Request) (*ui.Page, error) {
	b, prefix := of(r), parameter(r, "prefix")
	upload := b.action("Upload", page.URL(b.url+"/upload", "prefix", encode(prefix)), "s3:PutObject")
	p := &ui.Page{Title: b.name, Parent: parent, Status: b.visibility(), Actions: []ui.Action{
		b.action("Create folder", page.URL(b.url+"/create-folder", "prefix", encode(prefix)), "s3:PutObject"),
		upload.As(ui.Primary)}}
	if prefix == "" {
		p.Actions = slices.Insert(p.Actions, 0, r.Action("Settings", b.settingsLink().URL, ""), b.emptyButton(),
			b.action("Delete bucket", b.url+"/delete", "s3:DeleteBucket").As(ui.Danger))
	} else {
		above, name := split(prefix)
		p.Title, p.Parent = display(name), b.folderLink(above)
	}
	if state, err := b.versioning(); err != nil || state != "Off" {
		p.Actions = slices.Insert(p.Actions, 0,
			b.action("Deleted objects", page.URL(b.url+"/deleted", "prefix", encode(prefix)), "s3:ListBucketVersions"))
	}
	t, err := b.table(prefix)
	if ui.Denied(err) { // the user may still be allowed to upload
		p.Body = []ui.Component{ui.Failed(err)}
		return p, nil
	}
	t.Empty = ui.Empty{Text: "There is nothing here yet. Upload files, or create a folder.", Actions: []ui.Action{upload}}
	p.Body = []ui.Component{t}
	return p, err
}

// table returns one of S3's pages of a folder. S3 can only search by prefix, sort by name and page forwards.
func (b *bucket) table(prefix string) (ui.Table, error) {
	search, token := b.r.URL.Query().Get("q"), b.r.URL.Query().Get("after")
	l, err := b.list(prefix+search, "/", token, page.PageSize)
	t := ui.Table{Label: "Objects", Columns: []string{"Name", "Size", "Modified", ""},
		Bulk: []ui.Action{b.action("Delete", b.url+"/delete-objects", "s3:DeleteObject").As(ui.Danger)},
		Controls: &ui.Controls{Path: b.url, Search: search, SearchLabel: "Search by start of name",
			Narrowed: search != "" || token != ""}}
	if prefix != "" {
		t.Controls.Kept = []ui.Option{{Label: "prefix", Value: encode(prefix)}}
	}
	if token != "" {
		t.Controls.Start = page.URL(b.url, "prefix", encode(prefix), "q", search)
	}
	if l.Next != "" {
		t.Controls.Next = page.URL(b.url, "prefix", encode(prefix), "q", search, "after", l.Next)
	}
	for _, folder := range l.Folders {
		t.Add(encode(folder), ui.Link(display(strings.TrimPrefix(folder, prefix)), b.folderURL(folder)), ui.Text("Folder"),
			ui.Value{}, ui.Value{})
	}
	for _, o := range l.Objects {
		if o.Key == prefix+search && strings.HasSuffix(o.Key, "/") && o.Size == 0 { // it only keeps an empty folder
			continue
		}
		t.Add(encode(o.Key), ui.Link(display(cmp.Or(strings.TrimPrefix(o.Key, prefix), o.Key)), b.keyURL("/object", o.Key)),
			ui.Bytes(o.Size), ui.Time(o.LastModified), ui.Buttons(b.downloadButton(o.Key)))
	}
	return t, err
}

func (b *bucket) downloadButton(key string) ui.Action {
	return b.action("Download", b.keyURL("/content", key), "s3:GetObject")
}

func objectDetail(r *page.Request) (*ui.Page, error) {
	b := of(r)
	key, err := requiredKey(r)
	if err != nil {
		return nil, err
	}
	folder, name := split(key)
	p := &ui.Page{Title: display(name), Parent: b.folderLink(folder), Actions: []ui.Action{
		b.action("Delete", page.URL(b.url+"/delete-objects", "id", encode(key)), "s3:DeleteObject").As(ui.Danger),
		b.downloadButton(key).As(ui.Primary)}}
	h, status, err := b.head(key, "")
	switch {
	case status == http.StatusForbidden:
		p.Body = []ui.Component{ui.Notice{Tone: ui.Warning, Title: "Not allowed",
			Text: "The details need the permission s3:GetObject on this object."}}
		return p, nil
	case status == http.StatusNotFound:
		versions, found := b.versionSection(key)
		if !found {
			return nil, err
		}
		p.Status, p.Actions, p.Body = ui.Badge("Deleted", ui.Warning), nil, []ui.Component{versions}
		return p, nil
	case err != nil:
		return nil, err
	}
	size, _ := strconv.ParseInt(h.Get("Content-Length"), 10, 64)
	modified, _ := http.ParseTime(h.Get("Last-Modified"))
	var d ui.Details
	d.Add("S3 URI", ui.Mono(display("s3://"+b.name+"/"+key)))
	d.Add("Size", ui.Bytes(size))
	d.Add("Modified", ui.Time(modified))
	d.Add("Content type", ui.Text(h.Get("Content-Type")))
	d.Add("ETag", ui.Mono(strings.Trim(h.Get("Etag"), `"`)))
	d.Add("Storage class", ui.Text(cmp.Or(h.Get("X-Amz-Storage-Class"), "STANDARD")))
	d.Add("Encryption", ui.Text(h.Get("X-Amz-Server-Side-Encryption")))
	d.Add("Version", ui.Mono(h.Get("X-Amz-Version-Id")))
	p.Body = []ui.Component{ui.Box("Details", d)}
	if m := metadata(h); m != nil {
		p.Body = append(p.Body, ui.Box("Metadata", m))
	}
	if state, err := b.versioning(); h.Get("X-Amz-Version-Id") != "" || err == nil && state != "Off" {
		versions, _ := b.versionSection(key)
		p.Body = append(p.Body, versions)
	}
	return p, nil
}

func metadata(h http.Header) (d ui.Details) {
	for name, values := range h {
		if name, ok := strings.CutPrefix(strings.ToLower(name), "x-amz-meta-"); ok {
			d.Add(name, ui.Text(strings.Join(values, ", ")))
		}
	}
	ui.SortFunc(d, func(a, b ui.Detail) int { return strings.Compare(a.Label, b.Label) })
	return d
}

// head returns the headers of an object's version, or of its current one for "". An error of HEAD has no code, so the
// status tells it apart.
func (b *bucket) head(key, version string) (h http.Header, status int, err error) {
	status, err = b.r.S3To(page.S3Request{Method: http.MethodHead, Bucket: b.name, Key: key,
		Query: page.Params("versionId", version)},
		func(_ int, header http.Header) io.Writer {
			h = header
			return io.Discard
		})
	return h, status, err
}

func folderForm(r *page.Request) (*ui.Page, error) {
	b := of(r)
	return &ui.Page{Title: "Create folder", Parent: b.folderLink(parameter(r, "prefix")),
		Form: &ui.Form{Submit: "Create", Permission: b.permission("s3:PutObject"), Fields: []ui.Field{
			{Name: "Key", Label: "Name", Required: true, Help: "A folder is an empty object whose key ends with a slash."},
		}}}, nil
}

func createFolder(r *page.Request) (page.Outcome, error) {
	b, name := of(r), strings.Trim(r.Value("Key"), "/")
	if name == "" {
		return page.Outcome{}, page.Invalid("Key", "Enter a name.")
	}
	key := parameter(r, "prefix") + name + "/"
	status, err := b.put(key, http.Header{"If-None-Match": {"*"}}, http.NoBody, 0)
	if status == http.StatusPreconditionFailed {
		err = page.Invalid("Key", "This folder already exists.")
	}
	return page.Done(b.folderURL(key), "Created the folder %s.", display(name)), err
}
