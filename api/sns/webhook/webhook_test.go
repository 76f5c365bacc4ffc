package webhook

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"eucad/net/outbound"
)

func TestPost(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, password, _ := r.BasicAuth(); password != "password" {
			w.WriteHeader(http.StatusUnauthorized)
		} else if r.URL.Path == "/moved" {
			http.Redirect(w, r, "/", http.StatusTemporaryRedirect)
		}
	}))
	defer server.Close()
	open := outbound.Reach{Opened: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}}
	for _, tt := range []struct {
		name, path string
		reach      outbound.Reach
		want       error
	}{
		{"open", "/", open, nil},
		{"closed", "/", outbound.Reach{}, ErrRefused},
		{"redirect", "/moved", open, ErrRefused},
	} {
		c := Client{outbound.Guard{Reach: func() (outbound.Reach, error) { return tt.reach, nil }}}
		url := strings.Replace(server.URL, "://", "://user:password@", 1) + tt.path
		if err := c.Post(t.Context(), url, http.Header{}, ""); !errors.Is(err, tt.want) {
			t.Errorf("%s: Post = %v, want %v", tt.name, err, tt.want)
		}
	}
}
