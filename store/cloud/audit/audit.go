// Package audit keeps the trail of all calls, as lines of JSON in the form of AWS CloudTrail's records.
//
// Calls that have changed the cloud, and the operator's, are in files of their own: no flood of others pushes
// them out. No call waits for the disk, or fails for it. What can't be written is counted, and the trail
// tells the number when it goes on.
package audit

import (
	"slices"
	"strings"
	"time"

	"eucad/store/cloud"
)

// An Event is one call (CloudTrail User Guide: "CloudTrail record contents").
type Event struct {
	Version    string            `json:"eventVersion"`
	Who        Identity          `json:"userIdentity"`
	Time       time.Time         `json:"eventTime"`
	Source     string            `json:"eventSource"` // "ec2.amazonaws.com"
	Name       string            `json:"eventName"`
	Region     string            `json:"awsRegion"`
	From       string            `json:"sourceIPAddress"`
	Agent      string            `json:"userAgent,omitempty"`
	Error      string            `json:"errorCode,omitempty"`
	Message    string            `json:"errorMessage,omitempty"` // only of denials and placement: no secrets
	Parameters map[string]string `json:"requestParameters"`
	Response   map[string]any    `json:"responseElements,omitempty"` // only IDs; by default the Trail fills it in
	RequestID  string            `json:"requestID"`
	ID         string            `json:"eventID"`
	ReadOnly   bool              `json:"readOnly"`
	Resources  []Resource        `json:"resources,omitempty"` // that it has changed
	Type       string            `json:"eventType"`
	Category   string            `json:"eventCategory"`
	Recipient  string            `json:"recipientAccountId,omitempty"`

	Additional  map[string]string `json:"additionalEventData,omitempty"`
	FromConsole string            `json:"sessionCredentialFromConsole,omitempty"` // "true" or ""

	internal bool // a service has made the call
}

// Categories of events.
const (
	Management = "Management"
	Data       = "Data" // about objects, or blocks of snapshots
)

// A Resource is something that a call has made, changed or deleted.
type Resource struct {
	ARN string `json:"ARN"`
}

// OperatorService is the service of the calls that eucad's own commands make.
const OperatorService = "admin"

const operator = "Operator"

// readVerbs begin the names of the actions that change nothing.
var readVerbs = []string{"Describe", "Get", "Head", "List", "AssumeRole", "DecodeAuthorizationMessage", "Simulate",
	"Decrypt", "Encrypt", "GenerateDataKey", "GenerateRandom", "ReEncrypt", "Test", "BatchGet", "Filter", "Search",
	"Validate"}

// OnlyReads reports whether an action changes nothing.
func OnlyReads(action string) bool {
	return slices.ContainsFunc(readVerbs, func(verb string) bool { return strings.HasPrefix(action, verb) })
}

// New returns the event of a call that has worked.
func New(c cloud.Call, at time.Time) Event {
	e := Event{Version: "1.08", Type: "AwsApiCall", Category: Management, Time: at.UTC().Truncate(time.Second),
		Source: c.Service + ".amazonaws.com", Name: cloud.Clip(c.Action), From: c.Source, RequestID: c.RequestID,
		ID: c.RequestID, Recipient: c.AccountID, Who: Identity{Type: "Unknown", Account: c.AccountID, Key: c.AccessKey}}
	switch {
	case c.Service == OperatorService:
		e.Source, e.Who.Type = "admin.eucad", operator
	case c.AccountID != "":
		e.Who = identityOf(c)
	}
	if c.Principal.FromConsole() {
		e.FromConsole = "true"
	}
	e.ReadOnly, e.internal = OnlyReads(c.Action), c.Internal && !c.Principal.FromConsole()
	return e
}

// changes reports whether the call has changed the cloud; one that failed may have in part. Issuing
// credentials counts, because only that record links a session's later changes to whoever obtained it.
func (e *Event) changes() bool {
	return e.Response["credentials"] != nil ||
		!e.ReadOnly && e.Category == Management && (e.Error == "" || e.Resources != nil)
}
