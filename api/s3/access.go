package s3

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/policy"
	"eucad/store/object"
)

// require returns a denial unless the caller may perform an action, such as s3:GetObject, on a bucket
// or, if key is not empty, on an object in it. b is nil for an action on the account or a new bucket.
func (c *call) require(b *object.Bucket, action, key string) error {
	return c.requireVersion(b, action, key, c.params.Get("versionId"))
}

// requireVersion is require for a version that the request's query does not name.
func (c *call) requireVersion(b *object.Bucket, action, key, version string) error {
	k := c.newCheck(b, action, key)
	k.version = version
	if strings.HasPrefix(action, "s3:GetObject") || objectPermissions[action] != "" {
		c.objectCheck = k
	}
	return k.run()
}

func (c *call) allowed(b *object.Bucket, action, key string) bool {
	return c.require(b, action, key) == nil
}

// confirmRead repeats the last check of an object if it depended on a version other than v.
// Otherwise a private object could be read by replacing a public one at the right moment.
func (c *call) confirmRead(v *object.Version) error {
	k := c.objectCheck
	if k == nil || !k.loaded || k.key != v.Name || k.meta != nil && k.stored == v.Meta {
		return nil
	}
	k.setObject(v, nil)
	return k.run()
}

// versionedRights are those that have another name when the request names a version.
var versionedRights = []string{"DeleteObject", "DeleteObjectTagging", "GetObject", "GetObjectAcl",
	"GetObjectAttributes", "GetObjectTagging", "PutObjectAcl", "PutObjectTagging"}

// versioned returns the name that policies use for a right in this request.
func (c *call) versioned(right string) string {
	if c.params.Get("versionId") != "" && slices.Contains(versionedRights, right) {
		return strings.Replace(right, "Object", "ObjectVersion", 1)
	}
	return right
}

// An accessCheck decides whether the caller may perform one action on one resource.
// https://docs.aws.amazon.com/AmazonS3/latest/userguide/how-s3-evaluates-access-control.html
type accessCheck struct {
	c                    *call
	bucket               *object.Bucket // nil for an action on the account or a new bucket
	action, key, version string
	creating             bool // the action is on the object that this request creates

	// ownPoliciesOnly is for a permission that older releases did not ask of the bucket, so that its
	// stored policy cannot be expected to grant it.
	ownPoliciesOnly bool

	// The object, read only if the decision depends on it.
	loaded bool
	meta   *meta // nil if there is no such object
	stored string
	err    error // of a lookup that the decision needed
}

func (c *call) newCheck(b *object.Bucket, action, key string) *accessCheck {
	return &accessCheck{c: c, bucket: b, action: action, key: key}
}

// run returns nil if the action is allowed, and otherwise the error to answer with.
func (k *accessCheck) run() error {
	if k.ownPoliciesOnly && !k.c.hasOwnPolicies() {
		return nil
	}
	d := k.decide()
	// A caller who may list the bucket is told that an object does not exist.
	if !d.Allowed && !d.Explicit && d.Kind != authz.EndpointPolicy &&
		(k.action == "s3:GetObject" || k.action == "s3:GetObjectVersion") {
		d.Allowed = k.c.allowed(k.bucket, "s3:ListBucket", "") && k.object() == nil
	}
	return k.result(d)
}

func (k *accessCheck) result(d authz.Decision) error {
	switch {
	case d.Allowed || k.err != nil:
		return k.err
	case k.c.who.AccountID == "":
		return denied()
	}
	caller, p := k.c.caller(), &authz.Permission{Action: k.action, Resource: k.resource()}
	f := caller.Refuse(p, d)
	// A Deny can depend on an object's tags, and would tell another account that the object exists.
	if d.Explicit && d.Kind == authz.ResourcePolicy && k.loaded && caller.Account != k.bucket.Owner {
		f.Msg = caller.Refuse(p, authz.Decision{Kind: d.Kind}).Msg
	}
	return f
}

func (k *accessCheck) resource() string {
	switch {
	case k.bucket == nil:
		return arnPrefix + cmp.Or(k.c.name, "*")
	case k.key == "":
		return arnPrefix + k.bucket.Name
	}
	return arnPrefix + k.bucket.Name + "/" + k.key
}

// decide gives authz what the bucket and the object say, and lets it combine that with the caller's policies.
func (k *accessCheck) decide() authz.Decision {
	c, b := k.c, k.bucket
	if b == nil {
		return c.caller().Decide(&authz.Permission{Action: k.action, Resource: k.resource(), Lookup: k.lookup})
	}
	// The bucket's owner and its policy can grant nothing on the data and ACL of another account's object.
	foreignObject := objectPermissions[k.action] != "" && !k.creating && aclsEnabled(b) && k.owner() != b.Owner
	own := c.policyOf(b)
	if c.isRootOf(b) && strings.HasSuffix(k.action, "BucketPolicy") { // so that no policy locks the owner out for good
		own = nil
	}
	if own == nil && !foreignObject && c.isRootOf(b) && !c.hasOwnPolicies() && authz.EndpointOf(c.Context()) == nil {
		return authz.Decision{Allowed: true}
	}

	caller := c.caller()
	p := authz.Permission{Action: k.action, Resource: k.resource(), Owner: b.Owner, Policy: own, Lookup: k.lookup}
	d := caller.Decide(&p)
	if d.Explicit {
		return d
	}
	if foreignObject || k.restricted() { // only the policy's Deny statements count
		p.Policy, p.Grant = nil, policy.NotNamed
		if foreignObject && caller.Account == b.Owner {
			p.Owner, p.Keys = k.owner(), keysOf("aws:ResourceAccount", b.Owner)
		}
		d = caller.Decide(&p)
	}
	// An ACL grants to accounts, each of which must then delegate to its users.
	if !d.Allowed && d.Kind == authz.ResourcePolicy && (k.ownPoliciesOnly || aclsEnabled(b) && k.allowedByACL()) {
		p.Grant = policy.ByAccount
		d = caller.Decide(&p)
		c.aclRequired = c.aclRequired || d.Allowed && !k.ownPoliciesOnly
	}
	return d
}

// restricted reports whether the public access block cancels what the bucket's policy allows.
func (k *accessCheck) restricted() bool {
	id, p := k.c.identity(), k.c.policyOf(k.bucket)
	return p != nil && id.Account != k.bucket.Owner && id.ServicePrincipal == "" &&
		k.c.s.publicAccessOf(k.bucket).RestrictPublicBuckets && p.Public()
}

// The ACL permissions that allow actions, when granted on the bucket and on the object.
var (
	bucketPermissions = map[string]permission{
		"s3:ListBucket": permRead, "s3:ListBucketVersions": permRead, "s3:ListBucketMultipartUploads": permRead,
		"s3:GetBucketAcl": permReadACP, "s3:PutBucketAcl": permWriteACP,
		"s3:PutObject": permWrite, "s3:DeleteObject": permWrite,
		"s3:AbortMultipartUpload": permWrite, "s3:ListMultipartUploadParts": permWrite,
	}
	objectPermissions = map[string]permission{
		"s3:GetObject": permRead, "s3:GetObjectVersion": permRead,
		"s3:GetObjectAttributes": permRead, "s3:GetObjectVersionAttributes": permRead,
		"s3:GetObjectAcl": permReadACP, "s3:GetObjectVersionAcl": permReadACP,
		"s3:PutObjectAcl": permWriteACP, "s3:PutObjectVersionAcl": permWriteACP,
	}
)

func (k *accessCheck) allowedByACL() bool {
	c, b := k.c, k.bucket
	account := c.who.AccountID
	if k.creating { // whoever will own the object may give it an ACL and tags
		return aclsEnabled(b) && c.isGranted(c.s.bucketGrants(b), permWrite)
	}
	if p := objectPermissions[k.action]; p != "" {
		m := k.object()
		return m != nil && (account == m.ownerIn(b) || c.isGranted(c.s.objectGrants(b, m), p))
	}
	p, grants := bucketPermissions[k.action], c.s.bucketGrants(b)
	if p == "" || !c.isGranted(grants, p) {
		return false
	}
	// WRITE covers only new objects and the grantee's own. A grant to all users cannot be limited
	// in this way, because anonymous callers own nothing.
	switch {
	case p != permWrite, new(call).isGranted(grants, permWrite):
		return true
	case c.params.Has("uploadId"):
		if m := k.upload(); m != nil && m.Initiator != account {
			return false
		}
	}
	return k.object() == nil || k.owner() == account
}

// object returns what is stored with the object, or nil if it does not exist.
func (k *accessCheck) object() *meta {
	if !k.loaded {
		version := k.version
		if k.action == "s3:PutObject" { // it replaces the current version, whatever the query says
			version = ""
		}
		v, err := k.c.s.Store.Find(k.c.Context(), k.bucket, k.key, version)
		k.setObject(&v, err)
	}
	return k.meta
}

func (k *accessCheck) setObject(v *object.Version, err error) {
	k.loaded, k.meta, k.stored = true, nil, v.Meta
	if err == nil {
		k.meta, err = metaOf(v)
	}
	k.noteError(err)
}

// owner returns the object's owner, or the bucket's if the object does not exist.
func (k *accessCheck) owner() string {
	if m := k.object(); m != nil {
		return m.ownerIn(k.bucket)
	}
	return k.bucket.Owner
}

// upload returns what is stored with the multipart upload that the request names, or nil.
func (k *accessCheck) upload() (m *meta) {
	u, err := k.c.s.Store.Upload(k.c.Context(), k.bucket, k.key, k.c.params.Get("uploadId"))
	if err == nil {
		m, err = readMeta(k.key, u.Meta)
	}
	k.noteError(err)
	return m
}

// noteError makes the check fail if a lookup did, so that an error never passes for "no such object".
func (k *accessCheck) noteError(err error) {
	if err != nil && statusOf(err) != http.StatusNotFound && statusOf(err) != http.StatusMethodNotAllowed {
		k.err = err
	}
}
