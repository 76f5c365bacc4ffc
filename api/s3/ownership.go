package s3

import (
	"net/http"
	"strings"

	"eucad/store/cloud"
	"eucad/store/object"
)

// The modes of object ownership. A bucket without ownership controls behaves as objectWriter.
const (
	ownerEnforced  = "BucketOwnerEnforced"
	ownerPreferred = "BucketOwnerPreferred"
	objectWriter   = "ObjectWriter"
)

// aclsEnabled also says whether objects in b can belong to other accounts than its owner.
func aclsEnabled(b *object.Bucket) bool {
	return !strings.Contains(b.Settings["ownershipControls"], ownerEnforced)
}

// setOwnership changes the ownership controls of b; the mode "" removes them.
func setOwnership(b *object.Bucket, mode string) error {
	if mode == ownerEnforced && !acl(b.Settings["acl"]).onlyFor(b.Owner) {
		return cloud.Faultf("InvalidBucketAclWithObjectOwnership", "Bucket cannot have ACLs set with ObjectOwnership's "+
			"BucketOwnerEnforced setting")
	}
	if mode == "" {
		return storeSetting(b, "ownershipControls", "")
	}
	return storeSetting(b, "ownershipControls",
		xmlText("OwnershipControls", "<Rule><ObjectOwnership>"+mode+"</ObjectOwnership></Rule>"))
}

func isOwnershipMode(mode string) bool {
	return mode == ownerEnforced || mode == ownerPreferred || mode == objectWriter
}

func (c *call) putOwnership() error {
	var in struct {
		Rule []struct{ ObjectOwnership string }
	}
	if err := c.readXML(&in); err != nil {
		return err
	}
	if len(in.Rule) != 1 || !isOwnershipMode(in.Rule[0].ObjectOwnership) {
		return malformedXML("expected one Rule with the ObjectOwnership %s, %s or %s", ownerEnforced, ownerPreferred,
			objectWriter)
	}
	return c.s.Store.SetBucket(c.Context(), c.bucket, func(b *object.Bucket) error {
		return setOwnership(b, in.Rule[0].ObjectOwnership)
	})
}

func (c *call) deleteOwnership() error {
	err := c.s.Store.SetBucket(c.Context(), c.bucket, func(b *object.Bucket) error { return setOwnership(b, "") })
	if err != nil {
		return err
	}
	return c.empty(http.StatusNoContent)
}

// An objectAccess is the owner and the ACL of an object. It is stored as part of its meta.
type objectAccess struct {
	ACL   acl    `json:"p,omitempty"`
	Owner string `json:"ow,omitempty"` // "" is the bucket's owner

	// A multipart upload remembers who started it and with which of the uploadHeaders, since the
	// requests for its parts are authorized by them.
	Initiator string            `json:"in,omitempty"` // "" is the bucket's owner or an anonymous caller
	Started   map[string]string `json:"rq,omitempty"`
}

// ownerIn returns the owner of an object in b.
func (a *objectAccess) ownerIn(b *object.Bucket) string {
	if a.Owner == "" || !aclsEnabled(b) {
		return b.Owner
	}
	return a.Owner
}

// objectOwner returns the account that owns the object or upload with this stored meta.
func objectOwner(b *object.Bucket, stored string) string {
	if aclsEnabled(b) && strings.Contains(stored, `"ow"`) { // lists call this for every object
		if m, err := readMeta("", stored); err == nil {
			return m.ownerIn(b)
		}
	}
	return b.Owner
}

// grantsMore reports whether creating a resource with this ACL also needs the permission to set ACLs.
func (a acl) grantsMore() bool { return a != "" && a != "private" && a != bucketOwnerFullControl }

// authorizeNewTags checks that the caller may tag the object that it creates.
func (c *call) authorizeNewTags() error {
	return (&accessCheck{c: c, bucket: c.bucket, action: "s3:PutObjectTagging", key: c.key, creating: true}).run()
}

// newObjectAccess returns the owner and the ACL of the object that a request creates. It checks
// the permissions that an ACL and tags need beyond s3:PutObject.
func (c *call) newObjectAccess() (a objectAccess, err error) {
	b := c.bucket
	if a.ACL, err = c.headerACL(); err != nil {
		return a, err
	}
	if err := c.s.checkACL(b, a.ACL); err != nil {
		return a, err
	}
	if a.ACL.grantsMore() {
		err = (&accessCheck{c: c, bucket: b, action: "s3:PutObjectAcl", key: c.key, creating: true}).run()
	}
	if err == nil && c.Header.Get(tagsHeader) != "" {
		err = c.authorizeNewTags()
	}
	if err != nil {
		return a, err
	}
	other := c.who.AccountID
	if other == b.Owner {
		other = ""
	}
	preferred := strings.Contains(b.Settings["ownershipControls"], ownerPreferred)
	if aclsEnabled(b) && !(preferred && a.ACL == bucketOwnerFullControl) {
		a.Owner = other
	}
	if c.params.Has("uploads") {
		a.Initiator, a.Started = other, c.startHeaders()
	}
	return a, nil
}
