package s3

import (
	"context"
	"encoding/xml"
	"fmt"
	"net/http"
	"strings"

	"eucad/api/cloudformation/resource"
)

// A setting is a property of a bucket that is one XML document.
type setting struct {
	field
	subresource string
	absent      resource.Values // what a removed property is set to; nil deletes the subresource

	// sending corrects a document before it is sent, and reading undoes that in one that is read.
	sending, reading func(b bucket, root *node)
}

var versioning = setting{subresource: "versioning", field: newField("VersioningConfiguration", "Status"),
	absent: resource.Values{"Status": "Suspended"}}

var objectLock = setting{subresource: "object-lock", absent: resource.Values{},
	field: newField("ObjectLockConfiguration", "ObjectLockEnabled",
		newField("Rule", "", newField("DefaultRetention", "Days Mode Years"))),
	sending: func(_ bucket, root *node) {
		if root.find("ObjectLockEnabled") == nil {
			root.add("ObjectLockEnabled").Text = "Enabled"
		}
	}}

// Without a property, ownership and public access get the safe values of a new bucket.
var (
	ownership = setting{subresource: "ownershipControls",
		field:  newField("OwnershipControls", "", newField("Rules[]=Rule", "ObjectOwnership")),
		absent: resource.Values{"Rules": map[string]any{"ObjectOwnership": "BucketOwnerEnforced"}}}
	publicAccess = setting{subresource: "publicAccessBlock",
		field: newField("PublicAccessBlockConfiguration",
			"BlockPublicAcls BlockPublicPolicy IgnorePublicAcls RestrictPublicBuckets"),
		absent: resource.Values{"BlockPublicAcls": true, "BlockPublicPolicy": true, "IgnorePublicAcls": true,
			"RestrictPublicBuckets": true}}
)

// independent returns the settings whose order does not matter.
func independent() []setting {
	return []setting{
		{subresource: "encryption", sending: lowerBucketKey,
			field: newField("BucketEncryption=ServerSideEncryptionConfiguration", "",
				newField("ServerSideEncryptionConfiguration[]=Rule", "BucketKeyEnabled",
					newField("ServerSideEncryptionByDefault=ApplyServerSideEncryptionByDefault", "KMSMasterKeyID SSEAlgorithm"),
					newField("BlockedEncryptionTypes", "EncryptionType[]")))},
		{subresource: "cors", field: newField("CorsConfiguration=CORSConfiguration", "",
			newField("CorsRules[]=CORSRule", "Id=ID AllowedHeaders[]=AllowedHeader AllowedMethods[]=AllowedMethod "+
				"AllowedOrigins[]=AllowedOrigin ExposedHeaders[]=ExposeHeader MaxAge=MaxAgeSeconds"))},
		{subresource: "website", field: newField("WebsiteConfiguration",
			"ErrorDocument=ErrorDocument.Key IndexDocument=IndexDocument.Suffix",
			newField("RedirectAllRequestsTo", "HostName Protocol"),
			newField("RoutingRules[]=RoutingRules.RoutingRule", "",
				newField("RedirectRule=Redirect", "HostName HttpRedirectCode Protocol ReplaceKeyPrefixWith ReplaceKeyWith"),
				newField("RoutingRuleCondition=Condition", "HttpErrorCodeReturnedEquals KeyPrefixEquals")))},
		lifecycle(), logging(), notification(),
	}
}

func lowerBucketKey(_ bucket, root *node) {
	for _, n := range root.find("Rule.BucketKeyEnabled") {
		n.Text = strings.ToLower(n.Text)
	}
}

func lifecycle() setting {
	const current = "StorageClass TransitionDate=Date TransitionInDays=Days"
	const noncurrent = "NewerNoncurrentVersions StorageClass TransitionInDays=NoncurrentDays"
	return setting{subresource: "lifecycle",
		field: newField("LifecycleConfiguration", "", newField("Rules[]=Rule",
			"Id=ID Status Prefix=Filter.And.Prefix ObjectSizeGreaterThan=Filter.And.ObjectSizeGreaterThan "+
				"ObjectSizeLessThan=Filter.And.ObjectSizeLessThan ExpirationDate=Expiration.Date "+
				"ExpirationInDays=Expiration.Days ExpiredObjectDeleteMarker=Expiration.ExpiredObjectDeleteMarker "+
				"NoncurrentVersionExpirationInDays=NoncurrentVersionExpiration.NoncurrentDays",
			newField("TagFilters[]=Filter.And.Tag", "Key Value"),
			newField("AbortIncompleteMultipartUpload", "DaysAfterInitiation"),
			newField("NoncurrentVersionExpiration", "NewerNoncurrentVersions NoncurrentDays"),
			newField("Transition", current), newField("Transitions[]=Transition", current),
			newField("NoncurrentVersionTransition", noncurrent),
			newField("NoncurrentVersionTransitions[]=NoncurrentVersionTransition", noncurrent))),

		// Each rule needs a Filter, which has And only around several conditions.
		sending: func(_ bucket, root *node) {
			for _, rule := range root.find("Rule") {
				if and := rule.find("Filter.And"); and == nil {
					rule.add("Filter")
				} else if len(and[0].Children) == 1 {
					rule.find("Filter")[0].Children = and[0].Children
				}
			}
		},
		reading: func(_ bucket, root *node) {
			for _, filter := range root.find("Rule.Filter") {
				if filter.find("And") == nil {
					filter.Children = []*node{{XMLName: xml.Name{Local: "And"}, Children: filter.Children}}
				}
			}
		}}
}

func logging() setting {
	return setting{subresource: "logging", absent: resource.Values{},
		field: newField("LoggingConfiguration=BucketLoggingStatus",
			"DestinationBucketName=LoggingEnabled.TargetBucket LogFilePrefix=LoggingEnabled.TargetPrefix",
			newField("TargetObjectKeyFormat=LoggingEnabled.TargetObjectKeyFormat", "",
				field{name: "SimplePrefix", element: "SimplePrefix", fields: []field{}},
				newField("PartitionedPrefix", "PartitionDateSource"))),
		sending: func(b bucket, root *node) {
			if b.New["LoggingConfiguration"] != nil && root.find("LoggingEnabled.TargetBucket") == nil {
				root.add("LoggingEnabled.TargetBucket").Text = b.name
			}
		}}
}

func notification() setting {
	const bridge = "EventBridgeConfiguration"
	filter := newField("Filter", "", newField("S3Key", "", newField("Rules[]=FilterRule", "Name Value")))
	return setting{subresource: "notification", absent: resource.Values{},
		field: newField("NotificationConfiguration", "", newField(bridge, "EventBridgeEnabled"),
			newField("LambdaConfigurations[]=CloudFunctionConfiguration", "Event Function=CloudFunction", filter),
			newField("QueueConfigurations[]=QueueConfiguration", "Event Queue", filter),
			newField("TopicConfigurations[]=TopicConfiguration", "Event Topic", filter)),
		sending: func(b bucket, root *node) {
			if root.remove(bridge); b.New.Bool("NotificationConfiguration." + bridge + ".EventBridgeEnabled") {
				root.add(bridge)
			}
		},
		reading: func(b bucket, root *node) {
			for _, n := range root.find(bridge) {
				n.add("EventBridgeEnabled").Text = "true"
			}
			declared := resource.JSON(b.New["NotificationConfiguration"])
			for _, destination := range root.Children {
				for _, n := range destination.find("Filter.S3Key.FilterRule.Name") { // S3 capitalizes "prefix"
					if !strings.Contains(declared, `"Name":"`+n.Text+`"`) {
						n.Text = strings.ToLower(n.Text)
					}
				}
			}
		}}
}

// minimumSize is the one property that is sent in a header.
const minimumSize = "LifecycleConfiguration.TransitionDefaultMinimumObjectSize"

func (t setting) setter() resource.Operation {
	o := resource.Operation{Coded: t.paths(""), Do: t.set}
	if t.subresource == "lifecycle" {
		o.Coded += " " + minimumSize
	}
	return o
}

func (t setting) set(ctx context.Context, s *resource.Step) error {
	b, value := own(s), s.New.Map(t.name)
	if value == nil && t.absent == nil {
		return b.delete(ctx, t.subresource)
	} else if value == nil {
		value = t.absent
	}
	root := t.encode(newNode(t.element), value)
	if t.sending != nil {
		t.sending(b, root)
	}
	return b.put(ctx, t.subresource, root.bytes(),
		"X-Amz-Transition-Default-Minimum-Object-Size", resource.Values{t.name: value}.String(minimumSize))
}

// get returns the property as the bucket has it, or nil.
func (t setting) get(ctx context.Context, s *resource.Step) (resource.Values, error) {
	b, root := own(s), new(node)
	text, err := b.call(ctx, http.MethodGet, t.subresource, nil)
	if err != nil {
		return nil, resource.Ignore(err, "NotFound")
	}
	if err := xml.Unmarshal(text, root); err != nil {
		return nil, fmt.Errorf("parse the %s of a bucket: %w", t.subresource, err)
	}
	if t.reading != nil {
		t.reading(b, root)
	}
	return resource.AsValues(t.decode(root)), nil
}
