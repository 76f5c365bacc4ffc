package cloud

import "time"

// A ReservationState is the state of a Capacity Reservation, as EC2 names it.
type ReservationState string

// The states of a Capacity Reservation. It holds its slots while it is scheduled or active.
const (
	ReservationScheduled ReservationState = "scheduled"
	ReservationActive    ReservationState = "active"
	ReservationExpired   ReservationState = "expired"
	ReservationCancelled ReservationState = "cancelled"
)

// A CapacityReservation guarantees capacity for Count instances of one type in one zone.
type CapacityReservation struct {
	ID        string
	AccountID string
	State     ReservationState
	Block     bool `json:",omitempty"` // a Capacity Block: its instances are terminated when it ends
	Targeted  bool `json:",omitempty"` // only instances that name it use it

	Zone  string
	Type  string
	Count int

	// What each slot needs of a node. It is copied from the type, which the operator can redefine.
	Size       Capacity
	Devices    Devices `json:",omitzero"`
	Arch       string
	Hypervisor string `json:",omitempty"`

	EbsOptimized     bool `json:",omitempty"`
	EphemeralStorage bool `json:",omitempty"`

	Created    time.Time
	Start      time.Time
	End        time.Time     `json:",omitzero"`
	Commitment time.Duration `json:",omitempty"` // from Start; meanwhile it cannot be reduced or cancelled
	Ended      time.Time     `json:",omitzero"`  // when it expired or was cancelled

	// Missing counts the slots that no node provides, which breaches the guarantee. Cause is for operators.
	Missing int    `json:",omitempty"`
	Cause   string `json:",omitempty"`
}

// Ongoing reports whether r holds slots.
func (r *CapacityReservation) Ongoing() bool {
	return r.State == ReservationScheduled || r.State == ReservationActive
}

// Accepts reports whether i can use a slot of r. An instance without a zone matches any.
func (r *CapacityReservation) Accepts(i *Instance) bool {
	named := i.Reserved.Target == r.ID || i.Reserved.Target == "" && !r.Targeted
	return named && r.State == ReservationActive && i.MayReserve() && r.Block == i.Reserved.Block &&
		r.Type == i.Type && r.Size.CPUs == i.CPUs && r.Size.MemoryMiB == i.MemoryMiB && r.Devices == i.Devices &&
		(i.Zone == "" || i.Zone == r.Zone)
}

// ReservedUse is the part of an Instance that concerns Capacity Reservations.
type ReservedUse struct {
	Target string `json:",omitempty"` // the only reservation that it may use
	Only   bool   `json:",omitempty"` // CapacityReservationPreference=capacity-reservations-only
	Block  bool   `json:",omitempty"` // MarketType=capacity-block

	Last string `json:",omitempty"` // the reservation that it was last given a slot of; see Instance.InReservation
}

// Required reports whether the instance must not start outside a reservation.
func (u *ReservedUse) Required() bool { return u.Only || u.Target != "" }

// MayReserve reports whether i can use any Capacity Reservation. Slots are for HVM guests on shared nodes.
func (i *Instance) MayReserve() bool {
	return !i.NoReservation && !i.IsSpot() && !i.Paravirtual && !i.Tenancy.Host
}

// InReservation returns the Capacity Reservation in which i has a slot, or "". A stopped instance has none, unless a
// drain is restarting it.
func (i *Instance) InReservation() string {
	if i.Holds() || i.State == Stopped && i.Restarts() {
		return i.Reserved.Last
	}
	return ""
}
