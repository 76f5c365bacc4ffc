package s3

import (
	"net/http"
	"strings"
	"time"

	"eucad/store/cloud"
	"eucad/store/object"
)

func failed(name string) error {
	return with(cloud.Faultf("PreconditionFailed", "At least one of the pre-conditions you specified did not hold"),
		"Condition", name)
}

// matches reports whether an ETag is in a list as If-Match has it.
func matches(list, etag string) bool {
	for part := range strings.SplitSeq(list, ",") {
		part = strings.TrimPrefix(strings.TrimSpace(part), "W/")
		if part == "*" || strings.Trim(part, `"`) == etag {
			return true
		}
	}
	return false
}

// conditions check what a read asks for; prefix is that of copies (RFC 9110, 13.2.2).
func conditions(h http.Header, prefix string, v *object.Version) error {
	match, none := h.Get(prefix+"If-Match"), h.Get(prefix+"If-None-Match")
	modified := v.Modified.Truncate(time.Second)
	if match != "" && !matches(match, v.ETag) {
		return failed(prefix + "If-Match")
	}
	if since, err := http.ParseTime(h.Get(prefix + "If-Unmodified-Since")); match == "" && err == nil &&
		modified.After(since) {
		return failed(prefix + "If-Unmodified-Since")
	}
	since, err := http.ParseTime(h.Get(prefix + "If-Modified-Since"))
	name, unchanged := "If-Modified-Since", err == nil && !modified.After(since) && !since.After(time.Now())
	if none != "" {
		name, unchanged = "If-None-Match", matches(none, v.ETag)
	}
	switch {
	case !unchanged:
		return nil
	case prefix != "":
		return failed(prefix + name)
	}
	return notModified{}
}

// replaces returns what refuses to replace or delete what is there, nil for nothing.
func (c *call) replaces() func(now *object.Version) error {
	return precondition(c.Header.Get("If-Match"), c.Header.Get("If-None-Match"))
}

// completes is replaces for a multipart upload. Its condition also fails if the object has changed since the upload
// began. Uploads of earlier releases lack the generation.
func (c *call) completes(generation *int64) func(now *object.Version) error {
	check, name := c.replaces(), "If-Match"
	if check == nil || generation == nil {
		return check
	}
	if c.Header.Get(name) == "" {
		name = "If-None-Match"
	}
	return func(now *object.Version) error {
		if err := check(now); err != nil || now.Generation() == *generation {
			return err
		}
		return with(cloud.Faultf("ConditionalRequestConflict", "The object has changed during the upload. Start a new one."),
			"Condition", name)
	}
}

// precondition is replaces for these values of If-Match and If-None-Match.
func precondition(match, none string) func(now *object.Version) error {
	if match == "" && none == "" {
		return nil
	}
	return func(now *object.Version) error {
		switch {
		case match != "" && now == nil:
			return cloud.Faultf("NoSuchKey", "The specified key does not exist.")
		case match != "" && !matches(match, now.ETag):
			return failed("If-Match")
		case none != "" && now != nil && matches(none, now.ETag):
			return failed("If-None-Match")
		}
		return nil
	}
}

// early checks the same before a large body arrives.
func (c *call) early(check func(*object.Version) error) error {
	if check == nil {
		return nil
	}
	v, err := c.s.Store.Find(c.Context(), c.bucket, c.key, "")
	if err != nil && cloud.FaultCode(err) == "" {
		return err
	}
	if err != nil {
		return check(nil)
	}
	return check(&v)
}
