// Package console serves the web console: it joins the packages of pages, and sets the headers that protect them.
//
// A session has temporary credentials that never reach the browser. Each page signs its requests with them and passes
// them to the API's own handler, so the console has no rights of its own. Operators' pages call the admin API in the
// same way.
package console

import (
	"io/fs"
	"net/http"
	"net/netip"
	"net/url"
	"strings"
	"time"

	"eucad/api/console/balancer"
	"eucad/api/console/cache"
	"eucad/api/console/function"
	"eucad/api/console/image"
	"eucad/api/console/instance"
	"eucad/api/console/login"
	"eucad/api/console/page"
	"eucad/api/console/restore"
	"eucad/api/console/session"
	"eucad/api/console/static"
	"eucad/api/console/stream"
	"eucad/net/guard"
	"eucad/store/cloud"
)

// Options are what the console works with.
type Options struct {
	Site     cloud.Site
	API      http.Handler
	Streams  stream.Options
	Sessions *session.Manager
	Login    *login.Server
	Admin    http.Handler     // the admin API, for the operators' pages
	Revision func() uint64    // of the store
	Now      func() time.Time // likewise
	Feed     cache.Feed       // likewise
	Manual   fs.FS            // see package manual

	Instances instance.Sources
	Balancers balancer.Sources
	Runtimes  function.Runtimes
	Imports   *image.Imports
	Restores  restore.Source
	Host      page.HostNetwork
}

// New returns the console's handler.
func New(o Options) http.Handler {
	pages := &page.Mux{API: o.API, Site: o.Site, Authenticate: o.Sessions.Authenticate, Host: o.Host, Now: o.Now,
		Cache:    cache.New(o.Feed),
		Revision: func() uint64 { return o.Revision() + o.Imports.Revision() + o.Restores.Revision() }}
	register(pages, o)
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+static.Prefix, func(w http.ResponseWriter, r *http.Request) {
		guard.Welcome(r.Context()) // one page may load 50 files
		static.Serve(w, r)
	})
	mux.Handle("/", pages)
	// SameSite cookies are not enough: S3 serves tenants' HTML from the same site, on another port.
	return withHeaders(http.NewCrossOriginProtection().Handler(mux), o.Sessions.Secure)
}

// withHeaders sets the headers of every response. With secure, browsers use HTTPS, if only to a proxy.
func withHeaders(next http.Handler, secure bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", page.ContentSecurityPolicy)
		h.Set("Cache-Control", "no-store")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Referrer-Policy", "same-origin")
		h.Set("X-Content-Type-Options", "nosniff")
		if secure || r.TLS != nil || isLoopback(r.Host) { // elsewhere, browsers ignore it and log an error
			h.Set("Cross-Origin-Opener-Policy", "same-origin")
		}
		next.ServeHTTP(w, r)
	})
}

// isLoopback reports whether browsers trust plain HTTP to a host, which may have a port.
func isLoopback(host string) bool {
	name := (&url.URL{Host: host}).Hostname()
	if a, err := netip.ParseAddr(name); err == nil {
		return a.IsLoopback()
	}
	return name == "localhost" || strings.HasSuffix(name, ".localhost")
}
