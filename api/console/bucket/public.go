package bucket

import (
	"net/url"
	"slices"
	"strings"

	"eucad/api/console/ui"
	"eucad/store/cloud"
)

// visibility returns a badge that says whether the bucket's policy or ACL lets everybody in. It does not examine the
// account's public access block, so it may warn needlessly.
func (b *bucket) visibility() ui.Value {
	known := true
	read := func(subresource string, out any) {
		err := b.get(subresource, url.Values{}, out)
		known = known && (err == nil || strings.HasPrefix(cloud.FaultCode(err), "NoSuch"))
	}
	var block struct{ IgnorePublicAcls, RestrictPublicBuckets bool }
	var policy struct{ IsPublic bool }
	var acl struct {
		Groups []string `xml:"AccessControlList>Grant>Grantee>URI"`
	}
	read("publicAccessBlock", &block)
	if !block.RestrictPublicBuckets {
		read("policyStatus", &policy)
	}
	if !block.IgnorePublicAcls {
		read("acl", &acl)
	}
	everybody := func(group string) bool { return strings.Contains(group, "/groups/global/") }
	switch {
	case policy.IsPublic, slices.ContainsFunc(acl.Groups, everybody):
		return ui.Badge("Public", ui.Bad)
	case !known:
		return ui.Badge("Access unknown", ui.Neutral)
	case !block.IgnorePublicAcls && b.usesACLs():
		return ui.Badge("Objects can be public", ui.Warning)
	}
	return ui.Badge("Private", ui.Neutral)
}

func (b *bucket) usesACLs() bool {
	var controls struct {
		Ownership string `xml:"Rule>ObjectOwnership"`
	}
	return b.get("ownershipControls", url.Values{}, &controls) != nil || controls.Ownership != "BucketOwnerEnforced"
}
