package lambda

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"eucad/api/query"
	"eucad/store/module/lambda"
)

// isPreflight reports whether Lambda answers r itself. Without CORS settings, that is left to the function.
func isPreflight(c *lambda.CORS, r *http.Request) bool {
	return c != nil && r.Method == http.MethodOptions && r.Header.Get("Origin") != "" &&
		r.Header.Get("Access-Control-Request-Method") != ""
}

func allows(list []string, value string) bool {
	return slices.ContainsFunc(list, func(item string) bool { return item == "*" || strings.EqualFold(item, value) })
}

// allowOrigin adds the headers that all answers to an allowed origin have, and reports whether that of r is one.
func allowOrigin(h http.Header, c *lambda.CORS, r *http.Request) bool {
	origin := r.Header.Get("Origin")
	scheme, _, _ := strings.Cut(origin, "://")
	if origin == "" || !allows(c.AllowOrigins, origin) && !allows(c.AllowOrigins, scheme+"://*") {
		return false
	}
	if query.Val(c.AllowCredentials) {
		h.Add("Access-Control-Allow-Credentials", "true")
	} else if slices.Contains(c.AllowOrigins, "*") { // browsers refuse that together with credentials
		origin = "*"
	}
	h.Add("Access-Control-Allow-Origin", origin)
	return true
}

// addCORS keeps a function's own CORS headers, as AWS does.
func addCORS(h http.Header, c *lambda.CORS, r *http.Request) {
	if c == nil {
		return
	}
	h.Add("Vary", "Origin")
	if !isPreflight(c, r) {
		if allowOrigin(h, c, r) {
			addList(h, "Access-Control-Expose-Headers", c.ExposeHeaders)
		}
		return
	}
	method, names := r.Header.Get("Access-Control-Request-Method"), strings.FieldsFunc(
		r.Header.Get("Access-Control-Request-Headers"), func(c rune) bool { return c == ',' || c == ' ' })
	refused := func(name string) bool { return !allows(c.AllowHeaders, name) }
	if !allows(c.AllowMethods, method) || slices.ContainsFunc(names, refused) || !allowOrigin(h, c, r) {
		return
	}
	addList(h, "Access-Control-Allow-Methods", spellOut(c.AllowMethods, method))
	addList(h, "Access-Control-Allow-Headers", spellOut(c.AllowHeaders, names...))
	if c.MaxAge != nil {
		h.Set("Access-Control-Max-Age", strconv.FormatInt(*c.MaxAge, 10))
	}
}

// spellOut replaces a wildcard, which covers neither Authorization nor requests with credentials.
func spellOut(allowed []string, requested ...string) []string {
	if slices.Contains(allowed, "*") {
		return requested
	}
	return allowed
}

func addList(h http.Header, name string, list []string) {
	if len(list) > 0 {
		h.Add(name, strings.Join(list, ","))
	}
}
