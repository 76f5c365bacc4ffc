package s3

import (
	"crypto/tls"
	"math"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/api/policy"
)

// A keyContext supplies the condition keys of a request to one policy.
type keyContext struct{ *accessCheck }

// A keyFunc returns the values of a condition key; none means that the request lacks it.
type keyFunc func(keyContext) []string

// lookup supplies S3's own condition keys; see authz.Permission.
func (k *accessCheck) lookup(key string) (values []string, known bool) {
	f := conditionKey(key)
	if f == nil {
		f = bucketKey(key)
	}
	if f != nil {
		values = f(keyContext{accessCheck: k})
	}
	return values, true
}

// conditionKey returns the function for a key about a request or its object, or nil.
func conditionKey(key string) keyFunc {
	name, tagKey, hasTag := strings.Cut(key, "/")
	name = strings.ToLower(name)
	switch {
	case hasTag && name == "s3:existingobjecttag":
		return func(x keyContext) []string { return tagValue(x.existingTags(), tagKey) }
	case hasTag && name == "s3:requestobjecttag":
		return func(x keyContext) []string { return tagValue(x.requestTags(), tagKey) }
	case hasTag:
		return nil
	case name == "s3:x-amz-server-side-encryption-aws-kms-key-id":
		return keyContext.kmsKeyNames
	case name == "s3:requestobjecttagkeys":
		return keyContext.requestTagKeys
	case slices.Contains(listKeys, name):
		return func(x keyContext) []string {
			if !slices.Contains(listActions, x.action) || x.c.key != "" {
				return nil
			}
			values := x.c.params[name[len("s3:"):]]
			return values[:min(len(values), 1)] // the one that the listing uses
		}
	}
	if header := http.CanonicalHeaderKey(strings.TrimPrefix(name, "s3:")); strings.HasPrefix(name, "s3:") &&
		(slices.Contains(requestHeaders, header) || slices.Contains(uploadHeaders, header) && header != tagsHeader) {
		return func(x keyContext) []string { return present(x.header(header)) }
	}
	if value := singleKeys[name]; value != nil {
		return func(x keyContext) []string { return present(value(x)) }
	}
	return nil
}

// bucketKey returns the function for a key about the creation or the tags of a bucket, or nil.
func bucketKey(key string) keyFunc {
	name, tagKey, hasTag := strings.Cut(key, "/")
	switch name = strings.ToLower(name); {
	case hasTag && name == "aws:requesttag":
		return func(x keyContext) []string { return tagValue(x.bucketRequest().Tags, tagKey) }
	case hasTag:
		return nil
	case name == "aws:tagkeys":
		return func(x keyContext) []string {
			if x.c.action() == "UntagResource" {
				return x.c.params["tagKeys"]
			}
			return tagKeys(x.bucketRequest().Tags)
		}
	case name == "s3:locationconstraint":
		return func(x keyContext) []string { return present(x.bucketRequest().LocationConstraint) }
	case name == "s3:x-amz-bucket-namespace":
		return func(x keyContext) []string { return present(x.c.Header.Get("X-Amz-Bucket-Namespace")) }
	}
	return nil
}

// absentKeys are valid in a bucket policy, but no request to a bucket has them: this cloud has no access points.
var absentKeys = strings.Fields(`s3:accessgrantsinstancearn s3:accesspointnetworkorigin s3:dataaccesspointaccount
	s3:dataaccesspointarn s3:locationconstraint`)

func isCallerKey(key string) bool {
	return policy.IsGlobalKey(key) || slices.Contains(absentKeys, strings.ToLower(key))
}

// isSessionKey reports whether a key is one that the credentials of an instance carry.
func isSessionKey(key string) bool {
	return strings.EqualFold(key, "ec2:SourceInstanceARN") || strings.EqualFold(key, "ec2:RoleDelivery")
}

var listKeys = []string{"s3:delimiter", "s3:max-keys", "s3:prefix"}

const tagsHeader = "X-Amz-Tagging"

// requestHeaders are also condition keys, such as s3:if-match.
var requestHeaders = []string{"If-Match", "If-None-Match", "X-Amz-Content-Sha256", "X-Amz-Copy-Source",
	"X-Amz-Metadata-Directive", "X-Amz-Object-Ownership"}

// uploadHeaders are the source of further keys. A multipart upload has them only in its first request.
var uploadHeaders = []string{"X-Amz-Acl", "X-Amz-Grant-Full-Control", "X-Amz-Grant-Read", "X-Amz-Grant-Read-Acp",
	"X-Amz-Grant-Write", "X-Amz-Grant-Write-Acp", "X-Amz-Object-Lock-Legal-Hold", "X-Amz-Object-Lock-Mode",
	"X-Amz-Object-Lock-Retain-Until-Date", "X-Amz-Server-Side-Encryption",
	"X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id", "X-Amz-Server-Side-Encryption-Customer-Algorithm",
	"X-Amz-Storage-Class", tagsHeader, "X-Amz-Website-Redirect-Location"}

// singleKeys are the remaining keys, in lower case. Their value is "" if the request lacks them.
var singleKeys = map[string]func(keyContext) string{
	"s3:authtype":                      func(x keyContext) string { return x.c.authType },
	"s3:object-lock-legal-hold":        func(x keyContext) string { return x.lock().Status },
	"s3:object-lock-mode":              func(x keyContext) string { return x.lock().Mode },
	"s3:object-lock-retain-until-date": func(x keyContext) string { return x.lock().RetainUntilDate },
	"s3:objectcreationoperation":       keyContext.createsObject,
	"s3:resourceaccount":               keyContext.resourceAccount,
	"s3:signatureage":                  keyContext.signatureAge,
	"s3:signatureversion":              func(x keyContext) string { return x.c.signature },
	"s3:tlsversion":                    func(x keyContext) string { return x.c.tlsVersion() },
	"s3:versionid":                     func(x keyContext) string { return x.version },

	"s3:object-lock-remaining-retention-days": keyContext.retentionDays,
}

func present(value string) []string {
	if value == "" {
		return nil
	}
	return []string{value}
}

// header returns a header of the request or, for a part of a multipart upload, of the upload.
func (x keyContext) header(name string) string {
	if x.bucket == nil || x.action != "s3:PutObject" || !x.c.params.Has("uploadId") ||
		!slices.Contains(uploadHeaders, name) {
		return x.c.Header.Get(name)
	}
	if m := x.upload(); m != nil {
		return m.Started[name]
	}
	return ""
}

// startHeaders returns the uploadHeaders of a request that starts a multipart upload.
func (c *call) startHeaders() map[string]string {
	found := map[string]string{}
	for _, name := range uploadHeaders {
		if value := c.Header.Get(name); value != "" {
			found[name] = value
		}
	}
	return found
}

func (x keyContext) resourceAccount() string {
	if x.bucket == nil {
		return x.c.who.AccountID
	}
	return x.bucket.Owner
}

// tlsVersion returns a number such as 1.3, or "" for plain HTTP.
func (c *call) tlsVersion() string {
	if c.TLS == nil {
		return ""
	}
	return strings.TrimPrefix(tls.VersionName(c.TLS.Version), "TLS ")
}

// signatureAge is in milliseconds.
func (x keyContext) signatureAge() string {
	signed, err := time.Parse("20060102T150405Z", x.c.Header.Get("X-Amz-Date"))
	if err != nil || x.c.signature != signatureV4 {
		return ""
	}
	return strconv.FormatInt(time.Since(signed).Milliseconds(), 10)
}

func (x keyContext) createsObject() string {
	if x.action != "s3:PutObject" {
		return ""
	}
	name := x.c.action()
	return strconv.FormatBool(name != "CreateMultipartUpload" && name != "UploadPart")
}

// readBody parses the body of the request, if it is the named operation. The operation
// itself reports a malformed one.
func (x keyContext) readBody(operation string, v any) bool {
	if x.c.action() != operation {
		return false
	}
	_ = x.c.readXML(v)
	return true
}

// A bucketRequest is what the body of CreateBucket or TagResource has of condition keys.
type bucketRequest struct {
	LocationConstraint string
	Tags               []tag `xml:"Tags>Tag"`
}

func (x keyContext) bucketRequest() (r bucketRequest) {
	if !x.readBody("CreateBucket", &r) {
		x.readBody("TagResource", &r)
	}
	return r
}

// A lockRequest is the retention or the legal hold that a request sets.
type lockRequest struct{ Mode, RetainUntilDate, Status string }

func (x keyContext) lock() (l lockRequest) {
	if x.readBody("PutObjectRetention", &l) || x.readBody("PutObjectLegalHold", &l) {
		return l
	}
	return lockRequest{x.header("X-Amz-Object-Lock-Mode"), x.header("X-Amz-Object-Lock-Retain-Until-Date"),
		x.header("X-Amz-Object-Lock-Legal-Hold")}
}

func (x keyContext) retentionDays() string {
	until, err := time.Parse(time.RFC3339, x.lock().RetainUntilDate)
	if err != nil {
		return ""
	}
	return strconv.Itoa(int(math.Ceil(time.Until(until).Hours() / 24)))
}

// existingTags are the tags of the object. As on AWS, they do not govern writing or deleting it.
func (x keyContext) existingTags() []tag {
	if x.key == "" || x.creating || slices.Contains([]string{"s3:PutObject", "s3:DeleteObject", "s3:DeleteObjectVersion"},
		x.action) {
		return nil
	}
	if m := x.object(); m != nil {
		return m.Tags
	}
	return nil
}

// requestTags are the tags that the request gives to an object.
func (x keyContext) requestTags() []tag {
	var in struct {
		Tags []tag `xml:"TagSet>Tag"`
	}
	if x.readBody("PutObjectTagging", &in) {
		return in.Tags
	}
	if h := x.c.Header; h.Get("X-Amz-Copy-Source") != "" && !x.c.params.Has("uploadId") &&
		!strings.EqualFold(h.Get("X-Amz-Tagging-Directive"), "REPLACE") { // the copy ignores the header
		tags, _ := x.c.Context().Value(copiedTagsKey{}).([]tag)
		return tags
	}
	tags, _ := headerTags(x.header(tagsHeader)) // the operation reports invalid ones
	return tags
}

func (x keyContext) requestTagKeys() []string { return tagKeys(x.requestTags()) }

func tagKeys(tags []tag) (keys []string) {
	for _, t := range tags {
		keys = append(keys, t.Key)
	}
	return keys
}

// tagValue returns the values of a tag. IAM ignores the case of keys.
func tagValue(tags []tag, key string) (values []string) {
	for _, t := range tags {
		if strings.EqualFold(t.Key, key) {
			values = append(values, t.Value)
		}
	}
	return values
}
