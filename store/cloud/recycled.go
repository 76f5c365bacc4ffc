package cloud

import "time"

// Recycled marks a deleted volume, snapshot or image that is in the Recycle Bin. Its times are nominal: the time that
// the resource spends in doubt is added to them.
type Recycled struct {
	Entered, Until time.Time

	// RuleUntil is set while a retention rule of the owner's keeps the resource. The owner then pays for it, and it is
	// never evicted. From then to Until, the cloud's safety net keeps it.
	RuleUntil time.Time `json:",omitzero"`

	InstanceID string `json:",omitempty"` // whose termination deleted a volume

	// These are from that instance's tags, which are purged long before the entry.
	InstanceName, Group, Stack string `json:",omitempty"`

	// Unconfirmed says that the entry comes from a backup, and that its owner may have restored and used the resource
	// since. Only the operator can purge it.
	Unconfirmed bool `json:",omitempty"`
}

// InSafetyNet reports whether the resource is in the bin at the cloud's expense. r may be nil.
func (r *Recycled) InSafetyNet() bool { return r != nil && r.RuleUntil.IsZero() }

// Due returns the end of the entry's current period.
func (r *Recycled) Due() time.Time {
	if r.InSafetyNet() {
		return r.Until
	}
	return r.RuleUntil
}
