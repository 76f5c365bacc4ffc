package cloud

import (
	"strings"
	"time"
)

// Lending is what a workstation reports about lending its capacity. It is zero for other nodes. A workstation runs
// only Spot instances, and takes them only while it is open.
type Lending struct {
	State  LendingState
	Reason string    `json:",omitempty"` // why it is not open
	Since  time.Time `json:",omitzero"`  // when it ceased to be open
	Closed time.Time `json:",omitzero"`  // when it closed; the deadline of its guests counts from then
	Until  time.Time `json:",omitzero"`  // when its window closes or, outside one, when the next opens

	// A batch node is a workstation that is closed unless a job of a batch system holds it for the cloud.
	Batch bool   `json:",omitempty"`
	Job   string `json:",omitempty"`
}

// A LendingState says whether a workstation lends its capacity now.
type LendingState string

// The states of a workstation.
const (
	LendingOpen    LendingState = "open"
	LendingClosing LendingState = "closing" // its window closes soon
	LendingClosed  LendingState = "closed"  // its Spot instances must leave
)

// MigrationGrace is how long after a workstation has closed a live migration may run before its guest gets a notice.
const MigrationGrace = time.Minute

// IsWorkstation reports whether the node only lends its capacity, and so can guarantee nothing.
func (n *Node) IsWorkstation() bool { return n.Lending.State != "" }

// IsBorrowed reports whether a batch system lends the node now.
func (n *Node) IsBorrowed() bool {
	return n.Lending.Batch && n.Lending.State != LendingClosed && !n.Lost
}

// IsOff reports whether a batch node was lost while its owner had it. That is no failure: sites switch idle nodes off.
func (n *Node) IsOff() bool { return n.Lending.Batch && n.Lending.State == LendingClosed && n.Lost }

// IsJobID reports whether s can be a Lending's Job.
func IsJobID(s string) bool {
	return s != "" && len(s) <= 100 && !strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r > '~' })
}

// Kind names the kind of node that is lent.
func (l Lending) Kind() string {
	if l.Batch {
		return "batch node"
	}
	return "workstation"
}
