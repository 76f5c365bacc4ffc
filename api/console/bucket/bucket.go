// Package bucket has the console's pages for S3 buckets and their objects.
package bucket

import (
	"net/http"
	"net/url"
	"strings"
	"time"

	"eucad/api/console/cache"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

// createPath has an underscore, which no bucket's name has.
const createPath = "/buckets/_create"

// Register adds the pages. Keys are in the query, because browsers and servers normalize paths.
func Register(o page.Router) {
	owned := owner.Finder(func(r *page.Request) []owner.Owner {
		return []owner.Owner{owner.Find(r, "AWS::S3::Bucket", r.PathValue("bucket"))}
	})
	o.Page("/buckets", list)
	o.Form(createPath, createForm, create)
	o.Page("/buckets/{bucket}", owned.Mark(browse))
	o.Form("/buckets/{bucket}/delete", owned.Mark(deleteForm), remove)
	o.Page("/buckets/{bucket}/settings", owned.Mark(settings))
	o.Form("/buckets/{bucket}/versioning", owned.Mark(versioningForm), setVersioning)
	o.Form("/buckets/{bucket}/public-access", owned.Mark(publicAccessForm), setPublicAccess)
	o.Form("/buckets/{bucket}/policy", owned.Mark(policyForm), setPolicy)
	o.Form("/buckets/{bucket}/empty", emptyForm, empty)
	o.Form("/buckets/{bucket}/create-folder", folderForm, createFolder)
	o.Form("/buckets/{bucket}/delete-objects", deleteObjectsForm, deleteObjects)
	o.Page("/buckets/{bucket}/object", objectDetail)
	o.Page("/buckets/{bucket}/deleted", deletedObjects)
	o.Form("/buckets/{bucket}/restore-version", restoreForm, restore)
	o.Form("/buckets/{bucket}/delete-version", deleteVersionForm, deleteVersion)
	o.Page("/buckets/{bucket}/upload", uploadPage)
	o.Handle("GET /buckets/{bucket}/exists", exists)
	o.Handle("GET /buckets/{bucket}/content", download)
	o.Handle("PUT /buckets/{bucket}/content", upload)
}

var parent = ui.Link("Buckets", "/buckets")

// A bucket is a bucket as one request sees it.
type bucket struct {
	r         *page.Request
	name, url string
	grants    func(action string) bool // see permission
}

func named(r *page.Request, name string) *bucket {
	return &bucket{r: r, name: name, url: "/buckets/" + url.PathEscape(name)}
}

// of returns the bucket that the URL names.
func of(r *page.Request) *bucket { return named(r, r.PathValue("bucket")) }

// get reads a subresource of the bucket, such as "versioning", or with none its list of objects.
func (b *bucket) get(subresource string, params url.Values, out any) error {
	if subresource != "" {
		params.Set(subresource, "")
	}
	return b.r.S3(page.S3Request{Method: http.MethodGet, Bucket: b.name, Query: params}, out)
}

// versioning returns "Enabled", "Suspended" or "Off".
func (b *bucket) versioning() (string, error) {
	out := struct{ Status string }{"Off"}
	err := b.get("versioning", url.Values{}, &out)
	return out.Status, err
}

// list pages through the buckets itself, because S3 returns only 10,000 at a time.
func readRows(r *page.Request, rows *page.Rows) error {
	for token, more := "", true; more; more = token != "" {
		var out struct {
			Buckets []struct {
				Name         string
				CreationDate time.Time
			} `xml:"Buckets>Bucket"`
			ContinuationToken string
		}
		err := r.S3(page.S3Request{Method: http.MethodGet, Query: page.Params("continuation-token", token)}, &out)
		if err != nil {
			return err
		}
		for _, b := range out.Buckets {
			rows.Add(b.Name, ui.Link(b.Name, named(r, b.Name).url), ui.Time(b.CreationDate))
		}
		token = out.ContinuationToken
	}
	return nil
}

func list(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create bucket", createPath, "s3:CreateBucket")
	p := &ui.Page{Title: "Buckets", Actions: []ui.Action{create.As(ui.Primary)}}
	t := ui.Table{Label: "Buckets", Columns: []string{"Name", "Created"},
		Empty: ui.Empty{Text: "No buckets yet. Create one to store files.", Actions: []ui.Action{create}}}
	t, _, err := r.Paged(t, page.Listing{Read: func(rows *page.Rows) error { return readRows(r, rows) },
		Watch: cache.Watch{Buckets: true}})
	if ui.Denied(err) {
		p.Body = []ui.Component{ui.Failed(err),
			ui.Paragraph("If you have access to a bucket, add its name to this page's address: /buckets/NAME.")}
		return p, nil
	} else if err != nil {
		return nil, err
	}
	// Access takes requests for each bucket, so it is read only for the visible rows, and cannot be sorted.
	t.Columns = append(t.Columns, "Access")
	for i, row := range t.Rows {
		t.Rows[i].Cells = append(row.Cells, named(r, row.ID).visibility())
	}
	p.Body = []ui.Component{t}
	return p, nil
}

func createForm(*page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Create bucket", Parent: parent, Intro: "A new bucket is private, and blocks public access.",
		Form: &ui.Form{Submit: "Create", Permission: "s3:CreateBucket", Fields: []ui.Field{
			{Name: "Bucket", Label: "Name", Required: true,
				Help: "3 to 63 lower-case letters, digits, hyphens and dots. No other account may have the same name."},
		}}}, nil
}

func create(r *page.Request) (page.Outcome, error) {
	b := named(r, r.Value("Bucket"))
	if b.name == "" || strings.Contains(b.name, "/") {
		return page.Outcome{}, page.Invalid("Bucket", "Enter a name without slashes.")
	}
	// In us-east-1, S3 reports success for a bucket that the caller already has, and resets its ACL.
	if r.S3(page.S3Request{Method: http.MethodHead, Bucket: b.name}, nil) == nil {
		return page.Outcome{}, page.Invalid("Bucket", "The bucket %s already exists.", b.name)
	}
	err := r.S3(page.S3Request{Method: http.MethodPut, Bucket: b.name}, nil)
	return page.Done(b.url, "Created the bucket %s.", b.name), err
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	b := of(r)
	p := ui.Confirmation{Verb: "Delete", What: "the bucket " + b.name, Parent: ui.Link(b.name, b.url),
		Effect:     "The bucket must be empty. Its policy and settings are deleted, and another account can take its name.",
		Permission: b.permission("s3:DeleteBucket")}.Page()
	var objects, versions struct{ Contents, Version, DeleteMarker []struct{} }
	if err := b.get("", page.Params("list-type", "2", "max-keys", "1"), &objects); ui.Denied(err) {
		return p, nil // S3 will say whether it is empty
	} else if err != nil {
		return nil, err
	}
	notEmpty := ui.Notice{Tone: ui.Warning, Title: "The bucket is not empty", Actions: []ui.Action{b.emptyButton()}}
	if objects.Contents != nil {
		notEmpty.Text = "Delete its objects first."
	} else if b.get("versions", page.Params("max-keys", "1"), &versions) == nil &&
		len(versions.Version)+len(versions.DeleteMarker) > 0 {
		notEmpty.Text = "It still has old versions or delete markers."
	}
	if notEmpty.Text != "" {
		p.Body = []ui.Component{notEmpty}
	}
	return p, nil
}

func remove(r *page.Request) (page.Outcome, error) {
	b := of(r)
	err := r.S3(page.S3Request{Method: http.MethodDelete, Bucket: b.name}, nil)
	return page.Done(parent.URL, "Deleted the bucket %s.", b.name), err
}
