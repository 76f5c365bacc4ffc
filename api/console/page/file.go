package page

import (
	"bytes"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"sync"

	"eucad/api/console/ui"
	"eucad/store/cloud"
)

// maxUploads is how many forms with a large file may be in memory at once. An account can have one of them.
const maxUploads = 4

// uploads are the accounts that have such a form.
type uploads struct {
	mu       sync.Mutex
	accounts map[string]bool
}

func (u *uploads) begin(account string) (done func(), ok bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.accounts[account] || len(u.accounts) == maxUploads {
		return func() {}, false
	}
	if u.accounts == nil {
		u.accounts = map[string]bool{}
	}
	u.accounts[account] = true
	return func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		delete(u.accounts, account)
	}, true
}

// WithFile returns the Router for forms that may have one ui.File field, for a file of at most limit bytes.
func (o Router) WithFile(limit int64) Router {
	o.maxFile = limit
	return o
}

type postedFile struct {
	data []byte
	err  error // why it was discarded
}

// File returns the content of the form's file, whose field has the file's name as its value.
func (r *Request) File(field string) ([]byte, error) {
	if r.file.err == nil && len(r.file.data) == 0 {
		return nil, Invalid(field, "Choose a file that is not empty.")
	}
	return r.file.data, InField(field, r.file.err)
}

// parsePosted is parseForm for a form that may have a file. The caller calls done when it has answered, also after an
// error.
func (r *Request) parsePosted(maxFile int64) (done func(), _ error) {
	done = func() {}
	kind, params, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if maxFile == 0 || kind != "multipart/form-data" {
		return done, r.parseForm()
	}
	admitted := true
	if r.ContentLength < 0 || r.ContentLength > maxForm {
		done, admitted = r.mux.uploads.begin(r.Session.Viewer.Account)
	}
	if !admitted {
		r.file.err = cloud.Faultf(cloud.Unavailable, "Other uploads are in progress. Try again when they have finished.")
	}
	body := http.MaxBytesReader(r.w, r.Body, maxFile+maxDiscard)
	if r.readParts(multipart.NewReader(body, params["boundary"]), maxFile) != nil {
		return done, cloud.Faultf("InvalidRequest", "The form is malformed, or its file is larger than %s.",
			ui.Bytes(maxFile).Text)
	}
	r.mergeTyped()
	return done, nil
}

var errFormTooLarge = errors.New("the fields are too large")

// readParts also reads the fields after a file that it discards, so that the form can keep them.
func (r *Request) readParts(parts *multipart.Reader, maxFile int64) error {
	const perField = 1 << 10 // bounds their number
	for left := maxForm; left >= 0; {
		part, err := parts.NextRawPart()
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		name, value := part.FormName(), []byte(part.FileName())
		if len(value) == 0 {
			value, err = io.ReadAll(io.LimitReader(part, maxForm+1))
		} else if r.file.data == nil && r.file.err == nil {
			err = r.readFile(part, maxFile)
		}
		if err != nil {
			return err
		}
		left -= perField + len(name) + len(value)
		r.PostForm.Add(name, string(value))
		r.Form[name] = r.PostForm[name]
	}
	return errFormTooLarge
}

func (r *Request) readFile(part io.Reader, maxFile int64) error {
	var b bytes.Buffer
	b.Grow(int(min(max(r.ContentLength, 0), maxFile)) + bytes.MinRead)
	n, err := b.ReadFrom(io.LimitReader(part, maxFile+1))
	if n > maxFile {
		r.file.err = cloud.Faultf("InvalidParameterValue", "The file is larger than %s.", ui.Bytes(maxFile).Text)
	} else {
		r.file.data = b.Bytes()
	}
	return err
}
