package sso

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"eucad/store/module/console"
)

func TestCheckURL(t *testing.T) {
	for address, want := range map[string]bool{
		"https://id.example/realm": true, "http://localhost:5556": true, "http://[::1]": true,
		"http://id.example": false, "http://localhost.example": false, "javascript://localhost/": false, "": false,
	} {
		if err := checkURL(address); (err == nil) != want {
			t.Errorf("checkURL(%q) = %v", address, err)
		}
	}
}

func TestDiscoverRefusesBadAnswers(t *testing.T) {
	for want, handler := range map[string]http.HandlerFunc{
		"302":       func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/moved", http.StatusFound) },
		"too large": func(w http.ResponseWriter, _ *http.Request) { w.Write(make([]byte, maxResponse+1)) },
		"endpoint":  func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, `{"issuer": "http://`+r.Host+`"}`) },
	} {
		server := httptest.NewServer(handler)
		_, err := Discover(t.Context(), console.Provider{Issuer: server.URL}, "", "")
		if server.Close(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
