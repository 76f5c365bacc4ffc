package cloud

import (
	"encoding/json"
	"time"
)

// The types of fleets.
const (
	FleetInstant  = "instant"  // launches once, during the request
	FleetRequest  = "request"  // launches until it has reached its target, and replaces nothing
	FleetMaintain = "maintain" // keeps its target
)

// A FleetState is the state of a fleet, as EC2 names it.
type FleetState string

// The states of a fleet.
const (
	FleetSubmitted   FleetState = "submitted" // its start date is in the future
	FleetActive      FleetState = "active"
	FleetAbandoned   FleetState = "deleted_running"
	FleetTerminating FleetState = "deleted_terminating"
	FleetDeleted     FleetState = "deleted"
)

// A Fleet launches a target capacity of on-demand and Spot instances from several capacity pools.
type Fleet struct {
	ID, AccountID string
	Type          string
	State         FleetState
	Activity      string `json:",omitempty"` // EC2's ActivityStatus
	Created       time.Time
	Due           time.Time `json:",omitzero"` // nothing is done about it before

	// Config and Result are in the API's wire types: the request as last modified, and an instant fleet's answer.
	Config json.RawMessage
	Result json.RawMessage `json:",omitempty"`

	Members []FleetMember `json:",omitempty"` // oldest first
	History []FleetEvent  `json:",omitempty"` // oldest first
	Events  int64         `json:",omitempty"` // how many there have been

	// After new instances have failed on their nodes, the fleet launches nothing until Resume.
	Backoff time.Duration `json:",omitempty"`
	Resume  time.Time     `json:",omitzero"`

	LacksSpot bool `json:",omitempty"` // its last attempt found no capacity for Spot instances

	// The capacity whose instances have ended, which a fleet of the type request does not replace.
	EndedOnDemand float64 `json:",omitempty"`
	EndedSpot     float64 `json:",omitempty"`
}

// A FleetMember is an instance that a fleet has launched and that is not terminated.
type FleetMember struct {
	ID     string
	Pool   string // identifies the override and the instance type
	Spot   bool   `json:",omitempty"`
	Weight float64
	Price  float64 `json:",omitempty"` // hourly, at launch
	Idle   bool    `json:",omitempty"` // it does not count towards the target: it is stopped, or being replaced

	AtRisk   bool      `json:",omitempty"` // it has a rebalance recommendation, and the fleet replaces such instances
	Replaced time.Time `json:",omitzero"`  // when the replacement of an instance at risk was launched
}

// A FleetEvent is an entry of a fleet's history.
type FleetEvent struct {
	At            time.Time
	Type, SubType string
	InstanceID    string `json:",omitempty"`
	Text          string `json:",omitempty"`
}

// Open reports whether the fleet has not been deleted and has not expired.
func (f *Fleet) Open() bool { return f.State == FleetSubmitted || f.State == FleetActive }

// maxFleetEvents bounds the history, which is stored in the fleet's row.
const maxFleetEvents = 200

// Record adds an event to the history.
func (f *Fleet) Record(e FleetEvent) {
	f.Events++
	f.History = append(f.History[max(len(f.History)+1-maxFleetEvents, 0):], e)
}

// Capacity returns the units that the fleet's on-demand or Spot instances provide.
func (f *Fleet) Capacity(spot bool) (units float64) {
	for _, m := range f.Members {
		if m.Spot == spot && !m.Idle {
			units += m.Weight
		}
	}
	return units
}
