package permission

import (
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/authz/reference"
	"eucad/api/ec2/wire"
)

// These methods are for handlers that check inside their own transaction, and have the rows at hand.

// Lists reports whether AWS authorizes the action on that kind of resource.
func (c *Checker) Lists(kind string) bool {
	return slices.ContainsFunc(c.action.Resources, func(t reference.Resource) bool { return t.Type == kind })
}

// Loaded is Existing for a resource whose row need not be read again, unless it is nil.
func (c *Checker) Loaded(kind, id string, row any, keys ...authz.Key) {
	c.check(c.action, c.loaded(kind, id, row), keys)
}

// Planned is New for a resource whose row is about to be added. KeysOf runs only if a policy reads one of its keys.
func (c *Checker) Planned(kind string, row any, tags []wire.Tag, keys ...authz.Key) {
	r := c.absent(kind, "*")
	var ofRow authz.Keys
	basic := r.values
	r.values = func(key string) ([]string, error) {
		values, _ := basic(key)
		if values == nil {
			if ofRow == nil {
				ofRow = c.KeysOf(row)
			}
			values, _ = ofRow.Find(key)
		}
		return values, nil
	}
	keys = append(slices.Clip(keys), c.RequestTags(tags)...)
	if c.check(c.action, r, keys); len(tags) > 0 {
		c.check(listed("CreateTags"), r, append(keys, Key("ec2:CreateAction", strings.TrimPrefix(c.action.Name, "ec2:"))))
	}
}
