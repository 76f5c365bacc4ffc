package cloud

import "time"

// SpotNotice is how long a Spot instance keeps running after its interruption notice.
const SpotNotice = 2 * time.Minute

// Spot is the part of an Instance that only Spot instances have.
type Spot struct {
	RequestID    string
	Stops        bool         `json:",omitempty"` // InstanceInterruptionBehavior is stop or hibernate
	Hibernates   bool         `json:",omitempty"`
	Rebalance    time.Time    `json:",omitzero"` // when the rebalance recommendation was issued
	Interruption Interruption `json:",omitzero"`
}

// An Interruption is the notice that a Spot instance will be stopped or terminated.
type Interruption struct {
	Cause    InterruptionCause
	Issued   time.Time
	Deadline time.Time // as the guest is told

	// Delivered is when the node confirmed that it serves the notice. The notice period counts from then, so that
	// a crash of the front end cannot shorten it.
	Delivered time.Time `json:",omitzero"`

	Expired bool `json:",omitempty"` // the notice period is over
}

// An InterruptionCause says why a Spot instance is interrupted.
type InterruptionCause string

// The causes of an interruption.
const (
	CauseCapacity InterruptionCause = "capacity" // another instance needs its place, or its node is withdrawn
	CausePrice    InterruptionCause = "price"    // the Spot price exceeds its maximum
	CauseGroup    InterruptionCause = "group"    // another instance of its launch group is interrupted
)

// IsSpot reports whether i is a Spot instance.
func (i *Instance) IsSpot() bool { return i.Spot.RequestID != "" }

// Interrupted reports whether the instance has had its notice since it was last started.
func (s *Spot) Interrupted() bool { return s.Interruption.Cause != "" }

// Action returns what an interruption does, as EC2 names it.
func (s *Spot) Action() string {
	switch {
	case s.Hibernates:
		return "hibernate"
	case s.Stops:
		return "stop"
	}
	return "terminate"
}

// Confirm records that the node serves the notice with this deadline, and starts the notice period.
func (n *Interruption) Confirm(deadline, now time.Time) {
	if n.Cause == "" || n.Expired || !n.Delivered.IsZero() || !deadline.Equal(n.Deadline) {
		return
	}
	n.Delivered, n.Deadline = now, now.Add(n.Deadline.Sub(n.Issued))
}

// Wait returns how long to wait from the delivery of the notice, or from its issue if it was not delivered. A node
// that never confirms the notice must not block the launch that needs the capacity.
func (n *Interruption) Wait() time.Duration {
	if n.Delivered.IsZero() {
		return 2 * n.Deadline.Sub(n.Issued)
	}
	return n.Deadline.Sub(n.Delivered)
}

// SpotMetadata is what the metadata service tells a Spot instance.
type SpotMetadata struct {
	Action    string
	Rebalance time.Time `json:",omitzero"`
	Deadline  time.Time `json:",omitzero"` // zero until there is a notice
}

// Metadata returns what the metadata service tells the instance, or nil if it is not a Spot instance.
func (s *Spot) Metadata() *SpotMetadata {
	if s.RequestID == "" {
		return nil
	}
	return &SpotMetadata{Action: s.Action(), Rebalance: s.Rebalance, Deadline: s.Interruption.Deadline}
}

// A Load is the CPUs and memory of some instances.
type Load struct{ Instances, CPUs, MemoryMiB int }

// Add adds n instances of one size.
func (l *Load) Add(n, cpus, memoryMiB int) {
	l.Instances, l.CPUs, l.MemoryMiB = l.Instances+n, l.CPUs+n*cpus, l.MemoryMiB+n*memoryMiB
}
