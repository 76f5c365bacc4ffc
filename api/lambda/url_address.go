package lambda

import (
	"net/http"
	"net/url"
	"strings"
)

// Path is the root of what Lambda serves outside its API: function URLs, and downloads of code.
const Path = "/_eucad/lambda/"

// A URL has two addresses: a host name below that of the API, and a path of the API's endpoint. The path needs neither
// wildcard DNS nor a wildcard certificate, but shares its origin with others; see url_isolation.go.
const (
	urlLabel = "lambda-url"
	urlPath  = Path + "url/"
)

// URLHost returns the host name of the URL with an ID, in a cloud whose API has the name apiHost.
func URLHost(id, apiHost string) string { return id + "." + urlLabel + "." + apiHost }

// functionURL returns the text of the URL with an ID.
func (s *server) functionURL(id string) string {
	if u, err := url.Parse(s.Site.Endpoint); err == nil && s.HTTP.OwnHosts {
		return u.Scheme + "://" + URLHost(id, u.Host) + "/"
	}
	return strings.TrimSuffix(s.Site.Endpoint, "/") + urlPath + id + "/"
}

// An address is how a request names a URL.
type address struct {
	id     string
	prefix string // of the request's path; "" on the URL's own host
	domain string // the API's name within that host's
}

// Route serves the requests for function URLs, and passes all others to api.
func (h *HTTP) Route(api http.Handler) http.Handler {
	var apiHost string
	if u, err := url.Parse(h.s.Site.Endpoint); err == nil {
		apiHost = strings.ToLower(u.Hostname())
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if at, ok := addressOf(r, apiHost); ok {
			h.serveURL(w, r, at)
		} else {
			api.ServeHTTP(w, r)
		}
	})
}

func addressOf(r *http.Request, apiHost string) (address, bool) {
	host := strings.ToLower((&url.URL{Host: r.Host}).Hostname())
	id, domain, _ := strings.Cut(host, "."+urlLabel+".")
	if len(id) == urlIDLength && domain != "" && (domain == apiHost || domain == "localhost") {
		return address{id: id, domain: domain}, true
	}
	// On a bucket's own host, the path is an object's key, and a function must not answer for that origin.
	ofBucket := strings.HasSuffix(host, "."+apiHost) || host != apiHost && strings.HasSuffix(host, ".localhost") ||
		strings.Contains(host, ".s3-website")
	if !strings.HasPrefix(r.URL.Path, urlPath) || ofBucket {
		return address{}, false
	}
	rest, ok := strings.CutPrefix(r.URL.EscapedPath(), urlPath)
	id, _, _ = strings.Cut(rest, "/")
	return address{id: id, prefix: urlPath + id}, ok
}
