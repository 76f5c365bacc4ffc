package rds

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/module/outbox"
)

// KeepEvents is how long DescribeEvents shows one.
const KeepEvents = 14 * Day

// An Event is something that has happened to a resource.
type Event struct {
	ID, AccountID string
	Time          time.Time
	ARN           string
	Category      string // "failover"
	Number        int    `json:",omitempty"` // of RDS-EVENT-0049; 0 if AWS has no such event
	Message       string
}

// A Subscription sends events to an SNS topic. Empty filters match all.
type Subscription struct {
	Group
	Topic      string
	Enabled    bool
	Created    time.Time
	SourceType string   `json:",omitempty"`
	Sources    []string `json:",omitempty"`
	Categories []string `json:",omitempty"`
}

// The tables of events, by EventKey, and of subscriptions, by ARN.
var (
	Events = store.NewTable(
		store.Noun{Kind: "rds_event", NotForHosts: "only tenants read events", Unlisted: true,
			NotLimited: "they expire, and the quota on records bounds them"},
		func(e *Event) (id, account string) { return e.ID, e.AccountID },
		store.Column[Event]{Name: "source", Value: func(e *Event) any { return e.Source() }})

	Subscriptions = store.NewTable(noun("rds_subscription", uses(QuotaSubscriptions, "1")),
		func(s *Subscription) (id, account string) { return s.ARN, s.AccountID })
)

// sourceTypes has each resource type's names in RDS and in EventBridge.
var sourceTypes = map[string]struct{ rds, bus, title string }{
	TypeInstance:        {"db-instance", "DB_INSTANCE", "DB Instance"},
	TypeCluster:         {"db-cluster", "CLUSTER", "DB Cluster"},
	TypeSnapshot:        {"db-snapshot", "SNAPSHOT", "DB Snapshot"},
	TypeClusterSnapshot: {"db-cluster-snapshot", "CLUSTER_SNAPSHOT", "DB Cluster Snapshot"},
	TypeParameterGroup:  {"db-parameter-group", "DB_PARAM", "DB Parameter Group"},
}

func (e *Event) resource() (resourceType, name string) {
	resourceType, name, _ = strings.Cut(arn.Parse(e.ARN).Resource, ":")
	return resourceType, name
}

// Source returns the identifier of the event's resource.
func (e *Event) Source() string {
	_, name := e.resource()
	return name
}

// SourceType returns the type of the event's resource, such as "db-instance".
func (e *Event) SourceType() string {
	resourceType, _ := e.resource()
	return sourceTypes[resourceType].rds
}

// EventKey returns the beginning of the IDs of events at a time.
func EventKey(t time.Time) string { return fmt.Sprintf("%014d", max(0, t.UnixMilli())) }

// Add stores e, and sends it to EventBridge and to subscriptions. It sets the ID and the time.
func (e Event) Add(ctx context.Context, tx store.Tx) error {
	e.Time = tx.Now()
	sameTime := store.Select(Events, e.AccountID, "id")
	sameTime.KeyPrefix(EventKey(e.Time))
	earlier, err := sameTime.All(ctx, tx)
	e.ID = fmt.Sprintf("%s%04d%.8s", EventKey(e.Time), len(earlier), rand.Text())
	return cmp.Or(err, Events.Add(ctx, tx, e), e.publish(ctx, tx), expireEvents(ctx, tx, e.AccountID))
}

func (e *Event) publish(ctx context.Context, tx store.Tx) error {
	resourceType, source := e.resource()
	names, id := sourceTypes[resourceType], fmt.Sprintf("RDS-EVENT-%04d", e.Number)
	emitErr := outbox.Emit(ctx, tx, outbox.Event{Account: e.AccountID, Source: "aws.rds",
		DetailType: "RDS " + names.title + " Event", Resources: []string{e.ARN}, Detail: map[string]any{
			"EventCategories": []string{e.Category}, "SourceType": names.bus, "SourceArn": e.ARN, "Date": e.Time,
			"Message": e.Message, "SourceIdentifier": source, "EventID": id}})
	body, _ := json.Marshal(map[string]string{"Event Source": names.rds, "Source ID": source, "Source ARN": e.ARN,
		"Event Time": e.Time.UTC().Format("2006-01-02 15:04:05.000"), "Event ID": id, "Event Message": e.Message})
	subscriptions, err := Subscriptions.List(ctx, tx, e.AccountID)
	matches := func(filter []string, value string) bool { return len(filter) == 0 || slices.Contains(filter, value) }
	for _, s := range subscriptions {
		if s.Enabled && cmp.Or(s.SourceType, names.rds) == names.rds && matches(s.Sources, source) &&
			matches(s.Categories, e.Category) {
			err = cmp.Or(err, outbox.Send(ctx, tx, outbox.Message{Account: e.AccountID, Service: "events.rds.amazonaws.com",
				SourceARN: e.ARN, Target: s.Topic, Subject: "RDS Notification Message", Body: string(body)}))
		}
	}
	return cmp.Or(emitErr, err)
}

var oldestEvents = Events.Where("account_id = ? AND id < ?") + " LIMIT 2"

// expireEvents deletes more than Add stores, so no background work is needed. DescribeEvents hides the rest.
func expireEvents(ctx context.Context, tx store.Tx, account string) error {
	old, err := Events.Query(ctx, tx, oldestEvents, account, EventKey(tx.Now().Add(-KeepEvents)))
	for _, e := range old {
		err = cmp.Or(err, Events.Delete(ctx, tx, e))
	}
	return err
}
