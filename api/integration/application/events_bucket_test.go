package application

import (
	"strings"
	"testing"
	"time"

	"eucad/api/s3"
	"eucad/api/service/servicetest"
)

// s3 sends a request such as "PUT /key" to the bucket demo.
func (u user) s3(request, body string, headers ...string) *servicetest.Response {
	method, path, _ := strings.Cut(request, " ")
	return u.REST("s3", method, "/demo"+path, body, headers...)
}

func (u user) notify(configuration string, headers ...string) *servicetest.Response {
	return u.s3("PUT ?notification=",
		"<NotificationConfiguration>"+configuration+"</NotificationConfiguration>", headers...)
}

// toQueue returns a QueueConfiguration. The filter is pairs of name and value.
func toQueue(arn, events string, filter ...string) string {
	text := "<QueueConfiguration><Queue>" + arn + "</Queue>"
	for name := range strings.FieldsSeq(events) {
		text += "<Event>s3:" + name + "</Event>"
	}
	text += "<Filter><S3Key>"
	for ; len(filter) > 0; filter = filter[2:] {
		text += "<FilterRule><Name>" + filter[0] + "</Name><Value>" + filter[1] + "</Value></FilterRule>"
	}
	return text + "</S3Key></Filter></QueueConfiguration>"
}

const created = "ObjectCreated:*"

func TestBucketConfiguration(t *testing.T) {
	inSite(t, func(me, other user) {
		q, foreign := me.queue("q"), other.queue("q")
		me.s3("PUT", "").OK()
		for want, configuration := range map[string]string{
			"could not be parsed": toQueue("queue", created),
			"FIFO":                toQueue(q+".fifo", created),
			"not supported":       toQueue(q, "Replication:*"),
			"prefix or suffix":    toQueue(q, created, "infix", "a"),
			"more than one":       toQueue(q, created, "prefix", "a", "Prefix", "b"),
			"ambiguously":         toQueue(q, created, "prefix", "a") + toQueue(q, "ObjectCreated:Put", "suffix", "b"),
			"<ArgumentName1>":     toQueue(foreign, created),
		} {
			me.notify(configuration).Fails("InvalidArgument", want)
		}
		me.notify("<CloudFunctionConfiguration/>").Fails("InvalidArgument")
		me.notify(toQueue(foreign, created), "X-Amz-Skip-Destination-Validation", "true").OK()
		me.s3("PUT /a", "").OK()
		other.expect(foreign)
		me.expectSum("1", "FailedDeliveries", "SourceArn", "arn:aws:s3:::demo", "ErrorCode", "NO_PERMISSIONS")

		me.notify(toQueue(q, created, "prefix", "a+b/", "SUFFIX", ".png") +
			strings.ReplaceAll(toQueue(me.topic(q), created, "suffix", ".jpg"), "Queue", "Topic")).OK()
		me.expect(q, "Amazon S3 Notification & s3:TestEvent", `"Event":"s3:TestEvent" & "Bucket":"demo"`)
		me.s3("GET ?notification=", "").OK("<Id>", "<Name>Suffix</Name><Value>.png<")
		me.Site.FrontEnd().Messages.Pause() // so the notifications are only in the object index when it stops
		for _, key := range []string{"a%20b/c%40d.png", "a%20b/c.gif", "c.png", "c.jpg"} {
			me.s3("PUT /"+key, "").OK()
		}
		me.s3("PUT /c.jpg", "", "If-None-Match", "*").Fails("PreconditionFailed")
		me.s3("DELETE /c.jpg", "").OK()
		me.restart(0)
		me.expect(q, `"key":"a+b/c%40d.png"`, "TopicArn & c.jpg")
		me.notify("").OK()
		me.s3("PUT /c.jpg", "").OK()
		me.expect(q)
	})
}

func TestBucketEvents(t *testing.T) {
	inSite(t, func(me, _ user) {
		q := me.queue("q")
		me.rule("r", `{"source": ["aws.s3"], "detail.bucket.name": ["demo"]}`, target(q))
		me.s3("PUT", "", "X-Amz-Object-Ownership", "ObjectWriter").OK()
		me.s3("DELETE ?publicAccessBlock=", "").OK()
		me.s3("PUT ?acl=", "", "X-Amz-Acl", "public-read-write").OK()
		me.notify("<EventBridgeConfiguration/>" + toQueue(q, created+
			" ObjectRemoved:* ObjectTagging:* ObjectAcl:Put ObjectRestore:* LifecycleTransition LifecycleExpiration:*")).OK()
		me.expect(q, "TestEvent")

		const etag = "8d777f385d3dfec8815d20f7496026dc"
		me.s3("PUT /a", "data").OK()
		me.expect(q, `ObjectCreated:Put & "size":4 & sequencer & "eTag":"`+etag,
			`Object Created & PutObject & "etag":"`+etag+` & "requester":"`+me.Account)
		me.s3("PUT /b", "", "X-Amz-Copy-Source", "demo/a").OK()
		me.expect(q, "ObjectCreated:Copy", "CopyObject")
		const field = "--x\r\nContent-Disposition: form-data; name="
		user{&servicetest.Client{Site: me.Site}, me.t}.s3("POST", field+"key\r\n\r\nb\r\n"+field+"file\r\n\r\n1\r\n--x--",
			"Content-Type", "multipart/form-data; boundary=x").OK()
		me.expect(q, "ObjectCreated:Post & Anonymous", "POST Object")
		upload := "uploadId=" + me.s3("POST /b?uploads=", "").OK().Field("UploadId")
		me.s3("PUT /b?partNumber=1&"+upload, "data").OK()
		me.s3("POST /b?"+upload, "<C><Part><PartNumber>1</PartNumber><ETag>"+etag+"</ETag></Part></C>").OK()
		me.expect(q, "ObjectCreated:CompleteMultipartUpload", `"CompleteMultipartUpload"`)
		me.s3("PUT /a?tagging=", "<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>").OK()
		me.s3("DELETE /a?tagging=", "").OK()
		me.expect(q, "ObjectTagging:Put", "Object Tags Added", "ObjectTagging:Delete", "Object Tags Deleted")
		for range 2 {
			me.s3("PUT /a?acl=", "", "X-Amz-Acl", "public-read").OK()
		}
		me.expect(q, "ObjectAcl:Put", "Object ACL Updated")

		me.s3("PUT ?versioning=", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>").OK()
		me.s3("DELETE /b", "").OK()
		me.expect(q, "ObjectRemoved:DeleteMarkerCreated & versionId", "Delete Marker Created & version-id")
		me.s3("POST ?delete=", "<Delete><Object><Key>b</Key><VersionId>null</VersionId></Object></Delete>").OK()
		me.expect(q, `"ObjectRemoved:Delete"`, "Permanently Deleted")

		me.s3("PUT ?lifecycle=", `<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/>
			<Transition><Days>1</Days><StorageClass>GLACIER</StorageClass></Transition>
			<Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>`,
			"X-Amz-Transition-Default-Minimum-Object-Size", "varies_by_storage_class").OK()
		me.applyLifecycle(3)
		me.expect(q, "LifecycleTransition & GLACIER", `"destination-storage-class":"GLACIER"`)
		me.s3("POST /a?restore=", "<RestoreRequest><Days>1</Days></RestoreRequest>").OK()
		me.expect(q, "ObjectRestore:Post", "Restore Initiated", "ObjectRestore:Completed & GLACIER", "restore-expiry-time")
		me.applyLifecycle(11)
		me.expect(q, "LifecycleExpiration:DeleteMarkerCreated", `"LifecycleExpiration:Delete"`,
			"Lifecycle Expiration & Delete Marker Created", "Lifecycle Expiration & Permanently Deleted")
	})
}

func (u user) applyLifecycle(days int) {
	for _, s := range u.Site.FrontEnd().Services() {
		if server, ok := s.Streaming.(*s3.Server); ok {
			u.Site.Must(server.Expire(u.t.Context(), "", time.Now().AddDate(0, 0, days)))
		}
	}
}
