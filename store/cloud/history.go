package cloud

import "time"

// An Event is one line of an instance's history: what `eucad explain` tells.
type Event struct {
	At     time.Time // when it was over
	Boot   uint64    // the start that it belongs to
	Kind   EventKind
	Text   string  `json:",omitempty"`
	Choice *Choice `json:",omitempty"` // of EventPlaced
	Phases []Phase `json:",omitempty"` // of EventNode
}

// An EventKind says what happened.
type EventKind string

const (
	EventAccepted EventKind = "accepted" // the request arrived
	EventPlaced   EventKind = "placed"   // a node was chosen
	EventPlan     EventKind = "plan"     // its node was told
	EventNode     EventKind = "node"     // what its node did, in phases
	EventWaiting  EventKind = "waiting"  // its node said what stands in the way
	EventRunning  EventKind = "running"
	EventMoved    EventKind = "moved"  // it goes on on another node
	EventEnding   EventKind = "ending" // it failed, or its guest ended by itself
	EventStopped  EventKind = "stopped"
	EventEnded    EventKind = "terminated"

	EventInterrupted EventKind = "interrupted" // a Spot instance got its notice

	EventMemoryFailed EventKind = "hibernation-failed" // its node cannot save or load its memory

	EventConsolidation     EventKind = "consolidation"      // a live migration that the policy proposed has begun
	EventMigrationRejected EventKind = "migration-rejected" // or has failed a check

	EventMigration       EventKind = "migration"        // a live migration that an operator requested has begun
	EventMigrationFailed EventKind = "migration-failed" // any live migration has failed; the guest stays
)

// A Choice is where an instance was placed, and why there.
type Choice struct {
	Node    string // its name
	Policy  string // that decided; "" where there was no choice
	Why     string // what the node has over the others
	Failure string `json:",omitempty"` // of the site's own policy, for which the default one stood in
	// Others tells of some nodes why they were not chosen, Rest the same of
	// all further ones, by reason.
	Others []Other `json:",omitempty"`
	Rest   []Rest  `json:",omitempty"`

	Preempted []string `json:",omitempty"` // the Spot instances that had to make room

	Admission *Decision `json:",omitempty"` // nil if the policy does not decide admission
	Price     *Decision `json:",omitempty"` // of a Spot instance
}

// A Decision is what a policy decided about an instance, other than its node.
type Decision struct {
	Text    string
	Policy  string `json:",omitempty"` // "" if the default decided
	Failure string `json:",omitempty"` // of the site's policy, for which the default stood in
}

// An Other is a node that was not chosen.
type Other struct{ Node, Why string }

// A Rest counts further nodes that were not chosen for one reason.
type Rest struct {
	Nodes int
	Why   string
}

// A Phase is a stretch of a node's work on a start.
type Phase struct {
	Name string
	Took time.Duration
}
