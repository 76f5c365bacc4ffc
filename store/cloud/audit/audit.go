// Package audit keeps the trail of all calls, as lines of JSON in the form of AWS CloudTrail's records.
//
// Calls that have changed the cloud, and the operator's, are in files of their own: no flood of others pushes
// them out. No call waits for the disk, or fails for it. What can't be written is counted, and the trail
// tells the number when it goes on.
package audit

import (
	"crypto/rand"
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

// The types of identities that are no principals.
const operator, unknown = "Operator", "Unknown"

// readVerbs begin the names of the actions that change nothing.
var readVerbs = []string{"Describe", "Get", "Head", "List", "AssumeRole", "DecodeAuthorizationMessage", "Simulate",
	"Decrypt", "Encrypt", "GenerateDataKey", "GenerateRandom", "ReEncrypt", "Test", "BatchGet", "Filter", "Search",
	"Validate", "Lookup"}

// OnlyReads reports whether an action changes nothing.
func OnlyReads(action string) bool {
	return slices.ContainsFunc(readVerbs, func(verb string) bool { return strings.HasPrefix(action, verb) })
}

// New returns the event of a call that has worked.
func New(c cloud.Call, at time.Time) Event {
	e := Event{Version: "1.08", Type: "AwsApiCall", Category: Management, Time: at.UTC().Truncate(time.Second),
		Source: c.Service + ".amazonaws.com", Name: cloud.Clip(c.Action), From: c.Source, RequestID: c.RequestID,
		ID: c.RequestID, Recipient: c.AccountID, Who: Identity{Type: unknown, Account: c.AccountID, Key: c.AccessKey}}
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

// ServiceEvent is the Type of an event that is no call.
const ServiceEvent = "AwsServiceEvent"

// The names of the events that the cloud records on its own.
const (
	NodeLost           = "NodeLost"
	NodeReturned       = "NodeReturned"
	InstanceStopped    = "InstanceStopped"
	InstanceTerminated = "InstanceTerminated"
)

// NewCloudEvent returns the record of something that the cloud has done or noticed. account is "" if it concerns none.
func NewCloudEvent(name, account string, parameters map[string]string, at time.Time) Event {
	e := New(cloud.Call{Service: OperatorService, Action: name, RequestID: rand.Text()}, at)
	e.Type, e.Recipient, e.Parameters = ServiceEvent, account, parameters
	return e
}

// ByOperator reports whether the event is of an operator's action, or of the cloud's own.
func (e *Event) ByOperator() bool { return e.Who.Type == operator }

// changes reports whether the call has changed the cloud; one that failed may have in part. Issuing
// credentials counts, because only that record links a session's later changes to whoever obtained it.
func (e *Event) changes() bool {
	return e.Response["credentials"] != nil ||
		!e.ReadOnly && e.Category == Management && (e.Error == "" || e.Resources != nil)
}
