package page

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"

	"eucad/api/console/ui"
)

func TestParametersNeverReadTheBody(t *testing.T) {
	for contentType, text := range map[string]string{
		"multipart/form-data; boundary=b":   "--b\r\nContent-Disposition: form-data; name=a\r\n\r\nbody\r\n--b--\r\n",
		"application/x-www-form-urlencoded": "a=body",
	} {
		for _, method := range []string{http.MethodGet, http.MethodPost, http.MethodPut} {
			var m Mux
			var got []string
			m.Public().Handle("/", func(_ http.ResponseWriter, r *Request) error {
				r.FormFile("a")
				got = append(r.Values("a"), r.Value("a"), r.Text("a"), r.FormValue("a"), r.PostFormValue("a"))
				return nil
			})
			body := strings.NewReader(text)
			r := httptest.NewRequest(method, "/?a=url", body)
			r.Header.Set("Content-Type", contentType)
			m.ServeHTTP(httptest.NewRecorder(), r)
			if body.Len() != len(text) || !slices.Equal(got, []string{"url", "url", "url", "url", ""}) {
				t.Errorf("%s of %s: read %d bytes, and got %q", method, contentType, len(text)-body.Len(), got)
			}
		}
	}
}

func TestIDs(t *testing.T) {
	var many []string
	for i := range PageSize + 1 {
		many = append(many, strconv.Itoa(i))
	}
	for _, tt := range []struct{ given, want []string }{
		{nil, nil},
		{[]string{"a", ""}, nil},
		{[]string{"b", "a", "b", " "}, []string{"b", "a", " "}},
		{many[:PageSize], many[:PageSize]},
		{many, nil},
	} {
		r := &Request{Request: &http.Request{Form: url.Values{"id": tt.given}}}
		if got, err := r.IDs(); !slices.Equal(got, tt.want) || (err == nil) != (tt.want != nil) {
			t.Errorf("the IDs of %q are %q, %v", tt.given, got, err)
		}
	}
}

func TestEachKeepsTheReasonForALongID(t *testing.T) {
	r := &Request{Request: &http.Request{Form: url.Values{"id": {"a", strings.Repeat("b", 1<<16)}}}}
	o, err := r.Each("/", "Deleted", func(string) error { return Invalid("id", "No.") })
	if err != nil {
		t.Fatal(err)
	}
	if text := o.Message.Items[1].Text; len(text) > 200 || !strings.HasSuffix(text, ": No.") {
		t.Errorf("the failure has %d bytes, and ends with %q", len(text), text[len(text)-10:])
	}
}

func TestMessagesAreBounded(t *testing.T) {
	const sessions = 300
	long := strings.Repeat("€", 1<<12)
	var m messages
	for i := range sessions {
		m.put(strconv.Itoa(i), &ui.Notice{Title: long, Text: long, Items: slices.Repeat([]ui.Value{ui.Text(long)}, 200)})
	}
	total := 0
	for i := range sessions {
		n := m.take(strconv.Itoa(i))
		if n == nil {
			if i == sessions-1 {
				t.Error("the newest message is lost")
			}
			continue
		}
		total += len(n.Title) + len(n.Text)
		for _, item := range n.Items {
			total += len(item.Text)
		}
		if last := n.Items[len(n.Items)-1].Text; !strings.HasSuffix(n.Text, "€…") || last != "and 140 more" {
			t.Fatalf("a message has a text of %d bytes, and %d items", len(n.Text), len(n.Items))
		}
	}
	if total > 16<<20 {
		t.Errorf("the messages hold %d bytes", total)
	}
}
