package s3

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"eucad/api/messaging"
	"eucad/store/module/outbox"
	"eucad/store/object"
)

// An eventType has its name in notifications, and its detail type and reason in EventBridge.
// https://docs.aws.amazon.com/AmazonS3/latest/userguide/notification-content-structure.html
type eventType struct{ name, detailType, reason string }

const objectCreated, objectDeleted = "Object Created", "Object Deleted"

var (
	eventPut           = eventType{"ObjectCreated:Put", objectCreated, "PutObject"}
	eventPost          = eventType{"ObjectCreated:Post", objectCreated, "POST Object"}
	eventCopy          = eventType{"ObjectCreated:Copy", objectCreated, "CopyObject"}
	eventUpload        = eventType{"ObjectCreated:CompleteMultipartUpload", objectCreated, "CompleteMultipartUpload"}
	eventDelete        = eventType{"ObjectRemoved:Delete", objectDeleted, "DeleteObject"}
	eventExpire        = eventType{"LifecycleExpiration:Delete", objectDeleted, "Lifecycle Expiration"}
	eventTransition    = eventType{"LifecycleTransition", "Object Storage Class Changed", ""}
	eventRestore       = eventType{"ObjectRestore:Post", "Object Restore Initiated", ""}
	eventRestored      = eventType{"ObjectRestore:Completed", "Object Restore Completed", ""}
	eventPutTagging    = eventType{"ObjectTagging:Put", "Object Tags Added", ""}
	eventDeleteTagging = eventType{"ObjectTagging:Delete", "Object Tags Deleted", ""}
	eventPutACL        = eventType{"ObjectAcl:Put", "Object ACL Updated", ""}

	eventTypes = []eventType{eventPut, eventPost, eventCopy, eventUpload, eventDelete, eventDelete.marker(), eventExpire,
		eventExpire.marker(), eventTransition, eventRestore, eventRestored, eventPutTagging,
		eventDeleteTagging, eventPutACL}
)

// marker returns the type of a deletion that only adds a delete marker.
func (t eventType) marker() eventType {
	t.name += "MarkerCreated"
	return t
}

// labels reports whether t is a change of tags or of the ACL.
func (t eventType) labels() bool {
	return t == eventPutTagging || t == eventDeleteTagging || t == eventPutACL
}

const s3Principal = "s3.amazonaws.com"

// An origin is the request that causes an event. S3's own work has none.
type origin struct{ requestID, account, user, address, trace string }

// creation returns the type of event of a request that stores a body.
func (c *call) creation() eventType {
	switch {
	case c.Method == http.MethodPost:
		return eventPost
	case c.Header.Get("X-Amz-Copy-Source") != "":
		return eventCopy
	}
	return eventPut
}

// causing returns the context for a write to the call's bucket.
func (c *call) causing(types ...eventType) context.Context {
	if c.bucket.Settings[notificationSetting] == "" {
		return c.Context()
	}
	o := origin{requestID: c.id, trace: messaging.TraceHeader(c.Header.Get("X-Amzn-Trace-Id"))}
	o.address, _, _ = net.SplitHostPort(c.RemoteAddr)
	if c.who.AccountID != "" {
		_, user := c.who.Principal.Identity(c.who.AccountID)
		o.account, o.user = c.who.AccountID, "AWS:"+user
	} else if c.signer == nil {
		o.account, o.user = "anonymous", "Anonymous"
	}
	return c.s.causing(c.Context(), c.bucket, o, types...)
}

// causing returns a context whose writes to b commit together with their notifications.
func (s *Server) causing(ctx context.Context, b *object.Bucket, o origin, types ...eventType) context.Context {
	if b.Settings[notificationSetting] == "" {
		return ctx
	}
	n := notificationsOf(b)
	return object.WithNotifier(ctx, func(v *object.Version, removed bool) (rows []object.OutboxEntry, _ error) {
		for _, t := range types {
			if v.Marker && !removed {
				t = t.marker()
			}
			entries, err := n.entries(&objectEvent{t, o, s.Region, b, v, removed, nextSequencer(v)})
			if err != nil {
				return nil, err
			}
			for _, e := range entries {
				body, _ := json.Marshal(e) // strings and the current time
				rows = append(rows, object.OutboxEntry{ID: e.ID, Account: e.Account, Body: string(body)})
			}
		}
		return rows, nil
	})
}

var sequencer struct {
	sync.Mutex
	last int64
}

// nextSequencer returns the text by which receivers order the events of a key.
func nextSequencer(v *object.Version) string {
	sequencer.Lock()
	defer sequencer.Unlock()
	sequencer.last = max(sequencer.last, time.Now().UnixMicro(), v.Generation()) + 1
	return fmt.Sprintf("%018X", sequencer.last)
}

type objectEvent struct {
	eventType
	origin
	region    string
	bucket    *object.Bucket
	version   *object.Version
	removed   bool
	sequencer string
}

func (n *notifications) entries(e *objectEvent) (all []outbox.Entry, _ error) {
	key := e.version.Name
	for _, d := range n.destinations() {
		if strings.HasPrefix(key, d.filter("Prefix")) && strings.HasSuffix(key, d.filter("Suffix")) &&
			d.wants(e.eventType) {
			body, err := json.Marshal(members{"Records": []members{e.record(d.ID)}})
			if err != nil {
				return nil, err
			}
			m := d.message(e.bucket, body)
			m.TraceHeader = e.trace
			all = append(all, m.Entry())
		}
	}
	if n.EventBridge == nil {
		return all, nil
	}
	entry, err := outbox.Event{Account: e.bucket.Owner, Source: "aws.s3", DetailType: e.detailType,
		Resources: []string{arnPrefix + e.bucket.Name}, Detail: e.detail(), Time: time.Now(), TraceHeader: e.trace}.Entry()
	return append(all, entry), err
}

func (d *destination) message(b *object.Bucket, body []byte) outbox.Message {
	return outbox.Message{Account: b.Owner, Service: s3Principal, SourceARN: arnPrefix + b.Name, Target: d.arn(),
		Subject: "Amazon S3 Notification", Body: string(body), Unordered: true}
}

// members are those of a JSON object.
type members = map[string]any

// object describes the version. The two formats spell some names differently.
func (e *objectEvent) object(key, etag, versionID string, sequenced bool) members {
	v, m := e.version, members{"key": key}
	if !e.removed {
		m[etag] = cmp.Or(strings.Trim(v.ETag, `"`), "d41d8cd98f00b204e9800998ecf8427e") // a marker's is the MD5 of nothing
	}
	if e.detailType != objectDeleted && !e.labels() {
		m["size"] = v.Size
	}
	if v.ID != object.Null {
		m[versionID] = v.ID
	}
	if sequenced {
		m["sequencer"] = e.sequencer
	}
	return m
}

// record returns the event for a destination.
func (e *objectEvent) record(configuration string) members {
	key := strings.ReplaceAll(url.QueryEscape(e.version.Name), "%2F", "/")
	r := members{"eventVersion": "2.1", "eventSource": "aws:s3", "awsRegion": e.region, "eventName": e.name,
		"eventTime":         time.Now().UTC().Format(timeFormat),
		"userIdentity":      members{"principalId": cmp.Or(e.user, s3Principal)},
		"requestParameters": members{"sourceIPAddress": cmp.Or(e.address, s3Principal)},
		"responseElements":  members{"x-amz-request-id": e.requestID, "x-amz-id-2": e.requestID},
		"s3": members{"s3SchemaVersion": "1.0", "configurationId": configuration,
			"object": e.object(key, "eTag", "versionId", !e.labels()),
			"bucket": members{"name": e.bucket.Name, "arn": arnPrefix + e.bucket.Name,
				"ownerIdentity": members{"principalId": e.bucket.Owner}}}}
	if e.labels() || strings.HasPrefix(e.name, "Lifecycle") {
		r["eventVersion"] = "2.3"
	}
	switch m := summaryOf(e.version.Meta); e.eventType {
	case eventTransition:
		r["lifecycleEventData"] = members{"transitionEventData": members{"destinationStorageClass": m.Class}}
	case eventRestored:
		r["glacierEventData"] = members{"restoreEventData": members{"lifecycleRestoreStorageClass": m.Class,
			"lifecycleRestorationExpiryTime": m.Restored.Format(timeFormat)}}
	}
	return r
}

// detail returns the event for EventBridge.
func (e *objectEvent) detail() members {
	d := members{"version": "0", "bucket": members{"name": e.bucket.Name}, "request-id": e.requestID,
		"object":    e.object(e.version.Name, "etag", "version-id", e.reason != ""),
		"requester": cmp.Or(e.account, s3Principal), "source-ip-address": e.address, "reason": e.reason}
	switch m := summaryOf(e.version.Meta); {
	case e.removed:
		d["deletion-type"] = "Permanently Deleted"
	case e.version.Marker:
		d["deletion-type"] = "Delete Marker Created"
	case e.eventType == eventTransition:
		d["destination-storage-class"] = m.Class
	case e.eventType == eventRestore:
		d["source-storage-class"] = m.Class
	case e.eventType == eventRestored:
		d["source-storage-class"], d["restore-expiry-time"], d["source-ip-address"] = m.Class, m.Restored, ""
	}
	maps.DeleteFunc(d, func(_ string, value any) bool { return value == "" })
	return d
}
