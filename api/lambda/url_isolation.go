package lambda

import (
	"net/http"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// A tenant writes the responses of a URL. Cookies ignore ports, so the web console's may come with any request, and a
// response or its scripts could set them. A path of the API also shares its origin with buckets and other URLs.

// sandboxPolicy lets a page do all but belong to its host, so it has no access to cookies, storage or other pages.
const sandboxPolicy = "sandbox allow-downloads allow-forms allow-modals allow-popups allow-scripts"

// hostWideHeaders affect more than their own response.
var hostWideHeaders = []string{
	"Accept-Ch", "Alt-Svc", "Critical-Ch", "Expect-Ct", "Nel", "Public-Key-Pins", "Report-To", "Service-Worker-Allowed",
	"Set-Login", "Strict-Transport-Security", "Use-As-Dictionary",
}

// isConsoleCookie takes NAME=VALUE. It knows the cookies of all clouds, because several may share a host.
func isConsoleCookie(cookie string) bool {
	return strings.HasPrefix(strings.TrimPrefix(strings.ToLower(cookie), "__host-"), "eucad-")
}

// cookiesOf returns those that a function may see.
func cookiesOf(r *http.Request) (cookies []string) {
	for _, line := range r.Header["Cookie"] {
		for cookie := range strings.SplitSeq(line, ";") {
			if cookie = strings.TrimSpace(cookie); cookie != "" && !isConsoleCookie(cookie) {
				cookies = append(cookies, cookie)
			}
		}
	}
	return cookies
}

// isolate confines the effects of a response's header to the URL.
func (h *HTTP) isolate(header http.Header, at address) {
	cookies := header["Set-Cookie"]
	delete(header, "Set-Cookie")
	delete(header, "Set-Cookie2")
	delete(header, "Clear-Site-Data") // it deletes the cookies of the whole domain
	for _, cookie := range cookies {
		if confined, ok := confineCookie(cookie, at.prefix); ok {
			header.Add("Set-Cookie", confined)
		}
	}
	if at.prefix != "" {
		for _, name := range hostWideHeaders {
			delete(header, name)
		}
	}
	// A script can set cookies for the parent domain. Only HTTPS protects the console's from that, by their prefix.
	if at.prefix != "" || at.domain != "localhost" && strings.HasPrefix(h.ConsoleURL, "http:") {
		header.Add("Content-Security-Policy", sandboxPolicy) // it applies along with the function's own
		header.Set("X-Content-Type-Options", "nosniff")
	}
}

// maxCookiePath is below the size at which browsers ignore the attribute.
const maxCookiePath = 512

// confineCookie removes the Domain of a Set-Cookie field, and puts its Path below prefix.
func confineCookie(cookie, prefix string) (_ string, ok bool) {
	parts := strings.Split(cookie, ";")
	name, _, found := strings.Cut(parts[0], "=")
	// Browsers send a cookie without a name as its value alone, which may look like any other.
	if name = strings.TrimSpace(name); !found || !httpguts.ValidHeaderFieldName(name) || isConsoleCookie(name) {
		return "", false
	}
	kept, path := parts[:1], ""
	for _, attribute := range parts[1:] {
		key, value, _ := strings.Cut(attribute, "=")
		switch key = strings.ToLower(strings.TrimSpace(key)); {
		case key == "domain":
		case key == "path" && prefix != "":
			path = strings.TrimSpace(value)
		default:
			kept = append(kept, attribute)
		}
	}
	if prefix != "" {
		if path == "/" || !strings.HasPrefix(path, "/") {
			path = ""
		}
		kept = append(kept, " Path="+prefix+path)
	}
	return strings.Join(kept, ";"), len(path) <= maxCookiePath
}
