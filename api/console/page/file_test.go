package page

import (
	"bytes"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

func TestDiscardedFileKeepsTheFields(t *testing.T) {
	t.Parallel()
	m := new(Mux)
	post := func(account, content, wantErr string) (done func()) {
		t.Helper()
		var body bytes.Buffer // which cannot fail
		w := multipart.NewWriter(&body)
		file, _ := w.CreateFormFile("file", "a.zip")
		file.Write([]byte(content))
		w.WriteField("after", "kept")
		w.Close()
		r := &Request{Request: httptest.NewRequest(http.MethodPost, "/", &body), mux: m, Session: new(Session)}
		r.Header.Set("Content-Type", w.FormDataContentType())
		r.Session.Viewer.Account, r.ContentLength, r.Form, r.PostForm = account, -1, url.Values{}, url.Values{}
		done, err := r.parsePosted(4)
		if err != nil || r.Value("after") != "kept" {
			t.Fatalf("got %v, %v, want the field after the file", r.Form, err)
		}
		got, err := r.File("file")
		if err == nil && (wantErr != "" || string(got) != content) ||
			err != nil && (wantErr == "" || !strings.Contains(err.Error(), wantErr)) {
			t.Errorf("%q of %s: got %q, %v, want the error %q", content, account, got, err, wantErr)
		}
		return done
	}
	post("a", "12345", "larger than")()
	post("a", "", "not empty")()
	first := post("a", "1234", "")
	post("a", "1", "Other uploads")()
	for _, account := range []string{"b", "c", "d"} {
		post(account, "1", "")
	}
	post("e", "1", "Other uploads")()
	first()
	post("e", "1", "")
}
