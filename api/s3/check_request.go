package s3

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"net/http"
	"slices"
	"strings"

	"eucad/api/policy"
	"eucad/store/cloud"
	"eucad/store/object"
)

// run performs an authorized request, after the checks that apply to many operations.
func (c *call) run() error {
	if err := cmp.Or(c.checkHeaders(), c.checkObjectQuery(), c.checkXMLBody()); err != nil {
		return err
	}
	if err := c.awaitAnswer(); err != nil {
		return err
	}
	return c.explainMarker(c.op.do(c))
}

// explainMarker gives S3's error to a request that has failed because its object is a delete marker.
func (c *call) explainMarker(err error) error {
	changes := c.Method == http.MethodPut && c.op.right != "PutObject"
	code := cloud.FaultCode(err)
	if c.key == "" || code != methodNotAllowed && (code != "NoSuchKey" || !changes && !c.params.Has("tagging")) {
		return err
	}
	if v, _ := c.s.Store.Find(c.Context(), c.bucket, c.key, c.params.Get("versionId")); !v.Marker {
		return err
	}
	c.w.Header().Set("Allow", http.MethodDelete)
	return with(cloud.Faultf(methodNotAllowed, "The specified method is not allowed against this resource."),
		"ResourceType", "DeleteMarker")
}

// unsupportedHeaders ask for features of directory buckets.
var unsupportedHeaders = []string{"X-Amz-If-Match-Initiated-Time", "X-Amz-If-Match-Last-Modified-Time",
	"X-Amz-If-Match-Size", "X-Amz-Write-Offset-Bytes"}

// checkHeaders refuses the unsupported headers that would change the result.
func (c *call) checkHeaders() error {
	refused := unsupportedHeaders
	if c.op.right == "PutObject" || c.op.right == "DeleteObject" {
		refused = slices.Concat(refused, []string{"If-Modified-Since", "If-Unmodified-Since"})
	}
	for _, name := range refused {
		if c.Header.Get(name) != "" {
			return with(cloud.Faultf("NotImplemented", "This cloud does not support the header %s here.", name),
				"Header", strings.ToLower(name))
		}
	}
	return nil
}

// checkOwner compares the owner of b with the account in a header, if the request has it.
func (c *call) checkOwner(header string, b *object.Bucket) error {
	switch owner := c.Header.Get(header); {
	case owner == "" || owner == b.Owner:
		return nil
	case policy.Account(owner) != owner:
		return cloud.Faultf("InvalidBucketOwnerAWSAccountID", "The expected bucket owner must be an account ID, not %q.",
			cloud.Clip(owner))
	}
	return denied()
}

// checkObjectQuery refuses parameters that, if ignored, would make a request act on the current object.
func (c *call) checkObjectQuery() error {
	if _, id, ok := strings.Cut(c.Header.Get("X-Amz-Copy-Source"), "?versionId="); ok {
		if err := checkVersionID(nil, id); err != nil {
			return err
		}
	}
	switch {
	case c.op.name == "PutObject" && c.params.Has("partNumber"):
		return cloud.Faultf("InvalidArgument", "This operation does not accept partNumber without uploadId")
	case c.key == "" || !c.params.Has("versionId"):
		return nil
	case c.op.right == "PutObject":
		return cloud.Faultf("InvalidArgument", "This operation does not accept a version-id.")
	}
	return checkVersionID(c.bucket, c.params.Get("versionId"))
}

// checkVersionID refuses an ID that b cannot have issued. A nil b stands for any bucket.
func checkVersionID(b *object.Bucket, id string) error {
	if id != object.Null && (!object.IsVersionID(id) || b != nil && b.Versions == object.Unversioned) {
		return invalidArg("versionId", id, "Invalid version id specified")
	}
	return nil
}

// withoutXMLBody are the PUT and POST operations whose body is not an XML document.
var withoutXMLBody = []string{"CreateMultipartUpload", "PutBucketPolicy", "PutObject", "UploadPart"}

// checkXMLBody refuses content beside the root element, which xml.Unmarshal skips. parse stays
// lenient, because it also reads settings that earlier releases stored as they were sent.
func (c *call) checkXMLBody() error {
	if c.Method != http.MethodPut && c.Method != http.MethodPost || slices.Contains(withoutXMLBody, c.op.name) {
		return nil
	}
	const cause = "there is content outside the root element"
	switch text, err := c.document(); {
	case err != nil || !hasContentOutsideRoot(text):
		return err
	case c.params.Has("acl"):
		return malformedACL(cause)
	}
	return malformedXML(cause)
}

// hasContentOutsideRoot leaves errors within the root element, and oversized documents, to parse.
func hasContentOutsideRoot(text []byte) bool {
	if bytes.Count(text, []byte("<")) > maxTags {
		return false
	}
	text = bytes.TrimPrefix(text, []byte("\uFEFF"))
	d := xml.NewDecoder(bytes.NewReader(text))
	for hasRoot := false; d.InputOffset() < int64(len(text)); {
		token, err := d.Token()
		if err != nil {
			return hasRoot
		}
		switch t := token.(type) {
		case xml.CharData:
			if len(bytes.TrimSpace(t)) > 0 {
				return true
			}
		case xml.StartElement:
			if hasRoot || d.Skip() != nil {
				return hasRoot
			}
			hasRoot = true
		}
	}
	return false
}
