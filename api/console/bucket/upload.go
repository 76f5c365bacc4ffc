package bucket

import (
	_ "embed"
	"encoding/json"
	"io"
	"net/http"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/cloud"
)

const maxUpload = 5 << 30 // S3's limit for one PUT

//go:embed upload.html
var uploadText string

var uploadTemplate = ui.Parse(uploadText)

func uploadPage(r *page.Request) (*ui.Page, error) {
	b, prefix := of(r), parameter(r, "prefix")
	p := &ui.Page{Title: "Upload files", Parent: b.folderLink(prefix)}
	if refusal := b.action("", "", "s3:PutObject").Disabled; refusal != "" {
		p.Body = []ui.Component{ui.Notice{Tone: ui.Warning, Text: refusal}}
		return p, nil
	}
	p.Scripts, p.Styles = []string{"upload.js"}, []string{"upload.css"}
	p.Body = []ui.Component{ui.Custom{Template: uploadTemplate, Data: map[string]any{
		"Bucket": b.url, "Prefix": encode(prefix), "Folder": b.folderURL(prefix), "Limit": int64(maxUpload),
		"LimitText": ui.Bytes(maxUpload).Text}}}
	return p, nil
}

// exists lets the script ask before it sends a file that would replace an object. For a user who may not read
// the object it says no, and S3 refuses the upload instead.
func exists(w http.ResponseWriter, r *page.Request) error {
	key, err := requiredKey(r)
	if err != nil {
		return err
	}
	_, status, _ := of(r).head(key, "")
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(status == http.StatusOK)
	return nil
}

func (b *bucket) put(key string, h http.Header, body io.Reader, size int64) (status int, err error) {
	return b.r.S3To(page.S3Request{Method: http.MethodPut, Bucket: b.name, Key: key, Header: h, Body: body, Size: size},
		func(int, http.Header) io.Writer { return io.Discard })
}

// upload streams the request's body into an object, which S3 stores only if all of it arrives. Only the status 201
// means success, because a request whose session has ended is led to the login page. An error is plain text.
func upload(w http.ResponseWriter, r *page.Request) error {
	status, err := store(r)
	if err == nil {
		w.WriteHeader(http.StatusCreated)
		return nil
	}
	r.RefuseUpload(status, err)
	return nil
}

func store(r *page.Request) (status int, err error) {
	key, err := requiredKey(r)
	if err != nil {
		return http.StatusBadRequest, err
	}
	if r.ContentLength < 0 {
		return http.StatusLengthRequired, cloud.Faultf("InvalidRequest", "The upload does not state its size.")
	}
	h := http.Header{}
	copyHeaders(h, r.Header, "Content-Type")
	if !r.URL.Query().Has("replace") {
		h.Set("If-None-Match", "*")
	}
	return of(r).put(key, h, r.Body, r.ContentLength)
}
