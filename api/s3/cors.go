package s3

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"eucad/api/policy"
	"eucad/store/cloud"
	"eucad/store/object"
)

// A corsRule says which pages may have browsers call a bucket, and how.
type corsRule struct {
	ID                                                        string
	AllowedOrigin, AllowedMethod, AllowedHeader, ExposeHeader []string
	MaxAgeSeconds                                             int
}

type corsRules struct{ CORSRule []corsRule }

func (c *call) putCORS() error {
	if err := checkCORS(c, c.text); err != nil { // checkXMLBody has read it
		return err
	}
	return c.set("cors", string(c.text))
}

func checkCORS(_ *call, text []byte) error {
	var in corsRules
	if err := parse(text, &in); err != nil {
		return err
	}
	if len(in.CORSRule) == 0 || len(in.CORSRule) > 100 {
		return cloud.Faultf("MalformedXML", "A CORS configuration must have 1 to 100 rules, not %d.", len(in.CORSRule))
	}
	methods := []string{"GET", "PUT", "POST", "DELETE", "HEAD"}
	for _, r := range in.CORSRule {
		if len(r.AllowedOrigin) == 0 || len(r.AllowedMethod) == 0 {
			return cloud.Faultf("MalformedXML", "A CORS rule must have an AllowedOrigin and an AllowedMethod.")
		}
		for _, m := range r.AllowedMethod {
			if !slices.Contains(methods, m) {
				return cloud.Faultf("InvalidRequest", "Found unsupported HTTP method in CORS config. Unsupported method is %s",
					cloud.Clip(m))
			}
		}
		if len(r.ID) > 255 {
			return cloud.Faultf("InvalidArgument", "The ID of a CORS rule can have at most 255 characters.")
		}
		for _, name := range r.ExposeHeader {
			if strings.Contains(name, "*") {
				return cloud.Faultf("InvalidRequest", `ExposeHeader "%s" contains wildcard. We currently do not support `+
					"wildcard for ExposeHeader.", cloud.Clip(name))
			}
		}
		for _, text := range slices.Concat(r.AllowedOrigin, r.AllowedHeader) {
			if strings.Count(text, "*") > 1 {
				return cloud.Faultf("InvalidRequest", `"%s" can not have more than one wildcard.`, cloud.Clip(text))
			}
		}
	}
	return nil
}

// corsRule returns the rule by which a page may call b with a method and headers, or nil.
func ruleFor(b *object.Bucket, origin, method string, headers []string) *corsRule {
	var rules corsRules
	if text := b.Settings["cors"]; text == "" || parse([]byte(text), &rules) != nil {
		return nil
	}
	for i := range rules.CORSRule {
		r := &rules.CORSRule[i]
		refused := slices.ContainsFunc(headers, func(name string) bool {
			return !slices.ContainsFunc(r.AllowedHeader, func(p string) bool {
				return policy.Match(strings.ToLower(p), name)
			})
		})
		fromOrigin := slices.ContainsFunc(r.AllowedOrigin, func(p string) bool { return policy.Match(p, origin) })
		if fromOrigin && slices.Contains(r.AllowedMethod, method) && !refused {
			return r
		}
	}
	return nil
}

// preflight answers a browser that asks whether a page may make a request.
func (c *call) preflight() error {
	if c.Header.Get("Origin") == "" {
		return cloud.Faultf("BadRequest", "Insufficient information. Origin request header needed.")
	}
	kind, cause := "BUCKET", "No rule of the bucket allows this origin, method and headers."
	switch b, err := c.s.bucket(c.name); {
	case err != nil:
		cause = "Bucket not found"
	case b.Settings["cors"] == "":
		cause = "CORS is not enabled for this bucket."
	case c.allowOrigin(b):
		return c.empty(http.StatusOK)
	case c.key != "":
		kind = "OBJECT"
	}
	return with(cloud.Faultf("AccessForbidden", "CORSResponse: %s", cause), "Method", c.corsMethod(), "ResourceType", kind)
}

func (c *call) corsMethod() string {
	return cmp.Or(c.Header.Get("Access-Control-Request-Method"), c.Method)
}

// allowOrigin lets a page read the answer, and reports whether b has a rule for that.
func (c *call) allowOrigin(b *object.Bucket) bool {
	origin := c.Header.Get("Origin")
	if origin == "" {
		return false
	}
	list := strings.ToLower(c.Header.Get("Access-Control-Request-Headers"))
	headers := strings.Fields(strings.ReplaceAll(list, ",", " "))
	r := ruleFor(b, origin, c.corsMethod(), headers)
	if r == nil {
		return false
	}
	c.tellRule(r, origin)
	if len(headers) > 0 {
		c.w.Header().Set("Access-Control-Allow-Headers", strings.Join(headers, ", "))
	}
	return true
}

func (c *call) tellRule(r *corsRule, origin string) {
	h := c.w.Header()
	if slices.Contains(r.AllowedOrigin, "*") {
		origin = "*"
	} else {
		h.Set("Access-Control-Allow-Credentials", "true")
	}
	h.Set("Access-Control-Allow-Origin", origin)
	h.Set("Access-Control-Allow-Methods", strings.Join(r.AllowedMethod, ", "))
	h.Set("Vary", "Origin, Access-Control-Request-Headers, Access-Control-Request-Method")
	if len(r.ExposeHeader) > 0 {
		h.Set("Access-Control-Expose-Headers", strings.Join(r.ExposeHeader, ", "))
	}
	if r.MaxAgeSeconds > 0 {
		h.Set("Access-Control-Max-Age", strconv.Itoa(r.MaxAgeSeconds))
	}
}
