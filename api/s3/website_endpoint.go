package s3

import (
	"cmp"
	"errors"
	"fmt"
	"html"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"eucad/api/query"
	"eucad/api/sigv4"
	"eucad/store/cloud"
)

// websiteBucket returns the bucket whose website endpoint the host names: BUCKET.s3-website.DOMAIN
// or BUCKET.s3-website-REGION.DOMAIN. A host that is just a bucket's name does not count, or a
// tenant could take over another DNS name of the API by creating a bucket.
func (c *call) websiteBucket() string {
	if strings.HasPrefix(c.Header.Get("Authorization"), "AWS") {
		return ""
	}
	host := strings.ToLower(c.Host)
	end := max(strings.LastIndex(host, ".s3-website."), strings.LastIndex(host, ".s3-website-"+c.s.Region+"."))
	return host[:max(end, 0)]
}

// serveWebsite answers a browser. Every request is anonymous, and the query means nothing.
func (c *call) serveWebsite() (err error) {
	c.website, c.params, c.body = true, url.Values{}, &sigv4.Body{}
	c.key = strings.TrimPrefix(c.URL.Path, "/")
	c.startLog()
	if c.Method == http.MethodOptions {
		return c.preflight()
	}
	if c.Method != http.MethodGet && c.Method != http.MethodHead {
		return cloud.Faultf("MethodNotAllowed", "The specified method is not allowed against this resource.")
	}
	c.op = objectOperations["object GET"]
	c.Request = c.Clone(c.Context())
	maps.DeleteFunc(c.Header, func(name string, _ []string) bool { return strings.HasPrefix(name, "X-Amz-") })
	if c.bucket, err = c.s.bucket(c.name); err != nil {
		return err
	}
	var site website
	if c.s.Suspended(c.bucket.Owner) {
		return errSuspended
	}
	if parse([]byte(c.bucket.Settings["website"]), &site) != nil {
		return errNoWebsite
	}
	c.allowOrigin(c.bucket)
	index := query.Val(site.IndexDocument).Suffix
	c.key = c.storedKey(c.name, c.spacedKey(), c.key, "", index, "/"+index)
	if all := site.RedirectAllRequestsTo; all != nil {
		return c.redirect(&redirect{Protocol: all.Protocol, HostName: all.HostName}, "")
	}
	if to, prefix := site.route(c.key, 0); to != nil {
		return c.redirect(to, prefix)
	}
	return c.servePage(&site)
}

// servePage answers with the requested object or, failing that, as the site handles errors.
func (c *call) servePage(site *website) error {
	requested, index := c.key, site.IndexDocument.Suffix
	isFolder := requested == "" || strings.HasSuffix(requested, "/")
	if isFolder {
		c.key += index
	}
	header := c.w.Header().Clone()
	m, err := c.findPage(c.key)
	if err == nil {
		if to := m.Headers["X-Amz-Website-Redirect-Location"]; to != "" {
			return c.moved(http.StatusMovedPermanently, to)
		}
		err = c.getObject()
	} else if !isFolder {
		if _, missing := c.findPage(requested + "/" + index); missing == nil {
			// A second slash at the start would make the location name a host.
			return c.moved(http.StatusFound, strings.Replace("/"+escapeKey(requested)+"/", "//", "/%2F", 1))
		}
	}
	if err == nil || errors.Is(err, notModified{}) {
		return err
	}
	f := c.faultOf(err)
	status := statusOf(f)
	if status == http.StatusRequestedRangeNotSatisfiable {
		header["Content-Range"] = c.w.Header()["Content-Range"]
	}
	clear(c.w.Header()) // of what describes the object
	maps.Copy(c.w.Header(), header)
	if to, prefix := site.route(requested, status); to != nil {
		c.key = requested
		return c.redirect(to, prefix)
	}
	if site.ErrorDocument != nil && (status == http.StatusNotFound || status == http.StatusForbidden) &&
		c.serveErrorDocument(site.ErrorDocument.Key, status) == nil {
		c.code = f.Code
		return nil
	}
	return f
}

// findPage returns what is stored with an object that everybody may read.
func (c *call) findPage(key string) (*meta, error) {
	if err := checkKey(key); err != nil {
		return nil, err
	}
	if err := c.require(c.bucket, "s3:GetObject", key); err != nil {
		return nil, err
	}
	v, err := c.s.Store.Find(c.Context(), c.bucket, key, "")
	if err = c.missing(v, err); err == nil {
		err = c.confirmRead(&v)
	}
	if err != nil {
		return nil, err
	}
	c.s.Welcome(c.Context())
	return metaOf(&v)
}

func (c *call) serveErrorDocument(key string, status int) error {
	m, err := c.findPage(key)
	if err != nil {
		return err
	}
	if to := m.Headers[redirectHeader]; to != "" {
		return c.moved(http.StatusMovedPermanently, to)
	}
	maps.DeleteFunc(c.Header, func(name string, _ []string) bool { // they are about the requested object
		return name == "Range" || strings.HasPrefix(name, "If-")
	})
	defer func(w http.ResponseWriter, key string) { c.w, c.key = w, key }(c.w, c.key)
	c.w, c.key = fixedStatus{c.w, status}, key
	return c.getObject()
}

// A fixedStatus sends its own status in place of the handler's.
type fixedStatus struct {
	http.ResponseWriter
	status int
}

// WriteHeader implements http.ResponseWriter.
func (w fixedStatus) WriteHeader(int) { w.ResponseWriter.WriteHeader(w.status) }

// redirect applies a rule that matched a prefix of the key. Replacements are used as they are
// written, so that they can hold a query or a fragment.
func (c *call) redirect(to *redirect, prefix string) error {
	path := escapeKey(c.key)
	switch {
	case to.ReplaceKeyWith != nil:
		path = *to.ReplaceKeyWith
	case to.ReplaceKeyPrefixWith != nil:
		path = *to.ReplaceKeyPrefixWith + escapeKey(c.key[len(prefix):])
	}
	if c.URL.RawQuery != "" && !strings.ContainsAny(path, "?#") {
		path += "?" + c.URL.RawQuery
	}
	status, _ := strconv.Atoi(cmp.Or(to.HttpRedirectCode, "301")) // it was checked when it was stored
	return c.moved(status, cmp.Or(to.Protocol, c.scheme())+"://"+cmp.Or(to.HostName, c.Host)+"/"+path)
}

func (c *call) moved(status int, location string) error {
	c.w.Header().Set("Location", location)
	return c.empty(status)
}

func (c *call) scheme() string {
	if c.TLS != nil {
		return "https"
	}
	return "http"
}

// refuseAsHTML answers a browser with an error page.
func (c *call) refuseAsHTML(status int, f *cloud.Fault) {
	title := fmt.Sprint(status, " ", http.StatusText(status))
	c.w.Header().Set("X-Amz-Error-Code", f.Code)
	c.writeAs("text/html; charset=utf-8", status, fmt.Appendf(nil, "<html>\n<head><title>%s</title></head>\n<body>\n"+
		"<h1>%[1]s</h1>\n<ul>\n<li>Code: %s</li>\n<li>Message: %s</li>\n<li>RequestId: %s</li>\n</ul>\n</body>\n</html>\n",
		title, f.Code, html.EscapeString(f.Msg), c.id))
}
