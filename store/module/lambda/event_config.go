package lambda

import (
	"time"

	"eucad/store"
	"eucad/store/cloud"
)

// An EventConfig says how to treat the asynchronous calls of a version or an alias.
type EventConfig struct {
	ARN, AccountID string // the ARN is qualified, also by Latest
	Modified       time.Time
	Origin         *cloud.Origin `json:",omitempty"`

	Retries       *int64 `json:",omitempty"` // nil for 2
	MaxAgeSeconds *int64 `json:",omitempty"` // nil for 6 hours

	// Each is "", or the ARN of a queue, a topic, a function or an event bus.
	OnSuccess, OnFailure string `json:",omitempty"`
}

// EventConfigs is their table, by ARN.
var EventConfigs = store.NewTable(
	store.Noun{Kind: "lambda_event_config", NotForHosts: notForHosts, NotLimited: "a version or alias has at most one"},
	func(c *EventConfig) (id, account string) { return c.ARN, c.AccountID },
)
