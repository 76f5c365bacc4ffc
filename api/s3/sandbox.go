package s3

import (
	"net/url"
	"strings"
)

// sandboxPolicy lets a page do all but belong to its host, so it has no access to cookies.
const sandboxPolicy = "sandbox allow-downloads allow-forms allow-modals allow-popups allow-scripts"

// sandboxOnConsoleHost keeps an object that a browser shows from setting the web console's cookies, which ignore ports.
// Call it once the response has its Content-Type.
func (c *call) sandboxOnConsoleHost() {
	if c.s.ConsoleHost == "" || c.w.Header().Get("Content-Type") == "application/pdf" { // a sandbox blocks its viewer
		return
	}
	// A console without a name of its own answers at every other name and address of the API too.
	alias := strings.EqualFold(c.s.ConsoleHost, c.s.Host) && !c.website && c.s.BucketOfHost(c.Host) == ""
	if alias || strings.EqualFold((&url.URL{Host: c.Host}).Hostname(), c.s.ConsoleHost) {
		c.w.Header().Set("Content-Security-Policy", sandboxPolicy)
	}
}
