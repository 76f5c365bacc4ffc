package s3

import (
	"encoding/xml"
	"net/http"
	"slices"
	"strings"

	"eucad/store/cloud"
	"eucad/store/object"
)

// controlPath starts the paths of S3 Control, which signs its requests as S3 does.
const controlPath = "/v20180820/"

// controlOperations are S3 Control's operations on the tags of a bucket, by method.
var controlOperations = map[string]*operation{
	http.MethodGet:    {"ListTagsForResource", "ListTagsForResource", (*call).listResourceTags},
	http.MethodPost:   {"TagResource", "TagResource", (*call).tagResource},
	http.MethodDelete: {"UntagResource", "UntagResource", (*call).untagResource},
}

// isControl reports whether a request is for S3 Control. The host is no help: clients put the
// account ID where S3 expects a bucket's name. The header tells it from a bucket named v20180820.
func (c *call) isControl() bool {
	return strings.HasPrefix(c.URL.Path, controlPath) && c.Header.Get("X-Amz-Account-Id") != ""
}

// serveControl answers a request for S3 Control.
func (c *call) serveControl() error {
	if err := c.authenticate(""); err != nil {
		return err
	}
	if c.URL.Path == accountBlockPath && accountOperations[c.Method] != nil {
		return c.serveAccount(accountOperations[c.Method])
	}
	if name := controlListings[c.URL.Path]; name != "" && c.Method == http.MethodGet {
		return c.serveAccount(&operation{name, name, (*call).listNothing})
	}
	arn, isTags := strings.CutPrefix(c.URL.Path, controlPath+"tags/")
	if !isTags || controlOperations[c.Method] == nil {
		return cloud.Faultf("NotImplemented", "Of S3 Control, this cloud supports only ListTagsForResource, "+
			"TagResource, UntagResource, GetPublicAccessBlock, PutPublicAccessBlock and DeletePublicAccessBlock.")
	}
	c.op = controlOperations[c.Method]
	name, isBucket := strings.CutPrefix(arn, arnPrefix)
	if !isBucket || name == "" || strings.Contains(name, "/") {
		return cloud.Faultf("InvalidURI", "The resource must be a bucket (%sNAME), not %s.", arnPrefix, cloud.Clip(arn))
	}
	c.name = name
	b, err := c.s.bucket(name)
	switch {
	case c.who.AccountID == "":
		return denied()
	case err != nil:
		return cloud.Faultf("NoSuchResource", "The specified resource doesn't exist.")
	case b.Owner != c.Header.Get("X-Amz-Account-Id"):
		return denied()
	}
	if err := c.admit(); err != nil {
		return err
	}
	return c.run()
}

func (c *call) listResourceTags() error {
	return c.answer(http.StatusOK, struct {
		XMLName xml.Name `xml:"http://awss3control.amazonaws.com/doc/2018-08-20/ ListTagsForResourceResult"`
		Tags    []tag    `xml:"Tags>Tag"`
	}{Tags: tagsOfBucket(c.bucket)})
}

func (c *call) tagResource() error {
	var in struct {
		Tags []tag `xml:"Tags>Tag"`
	}
	if err := c.readXML(&in); err != nil {
		return err
	}
	if len(in.Tags) == 0 {
		return cloud.Faultf("InvalidTag", "At least one tag is required.")
	}
	if err := checkEachTag(in.Tags); err != nil {
		return err
	}
	return c.changeBucketTags(func(tags []tag) []tag {
		for _, t := range in.Tags {
			if i := slices.IndexFunc(tags, func(old tag) bool { return old.Key == t.Key }); i >= 0 {
				tags[i] = t
			} else if len(tags) <= bucketTags { // one too many is enough to refuse the request
				tags = append(tags, t)
			}
		}
		return tags
	})
}

func (c *call) untagResource() error {
	keys := c.params["tagKeys"]
	if len(keys) == 0 || len(keys) > bucketTags {
		return cloud.Faultf("InvalidTag", "Specify 1 to %d tag keys.", bucketTags)
	}
	return c.changeBucketTags(func(tags []tag) []tag {
		return slices.DeleteFunc(tags, func(t tag) bool { return slices.Contains(keys, t.Key) })
	})
}

// changeBucketTags edits the tags in one transaction, so that concurrent calls lose none.
func (c *call) changeBucketTags(change func([]tag) []tag) error {
	err := c.s.Store.SetBucket(c.Context(), c.bucket, func(b *object.Bucket) error {
		system := slices.DeleteFunc(tagsOfBucket(b), isUserTag)
		tags := change(slices.DeleteFunc(tagsOfBucket(b), func(t tag) bool { return !isUserTag(t) }))
		if len(tags) > bucketTags {
			return cloud.Faultf("TooManyTags", "A bucket can have at most %d tags.", bucketTags)
		}
		return storeSetting(b, "tagging", taggingText(append(tags, system...)))
	})
	if err != nil {
		return err
	}
	return c.empty(http.StatusNoContent)
}
