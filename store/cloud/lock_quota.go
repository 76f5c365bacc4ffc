package cloud

import "time"

// LockQuota limits how far ahead a snapshot lock or the retention of an object can end, because either keeps the
// operator from deleting the account. The default is ten years, with their leap days. AWS allows a hundred.
var LockQuota = Quota{Kind: "lock-days", Name: "Length of a snapshot lock or of an object's retention, in days",
	Default: 3653, Unit: "days", Per: "snapshot lock or object retention", Fault: LockTooLong}

// LockTooLong is EC2's code for a lock over the LockQuota.
const LockTooLong = "ResourceLimitExceeded"

// AllowLock returns a Fault with the service's code if a lock would end too long after now.
func (l *Limits) AllowLock(code string, now, end time.Time) error {
	const day = 24 * 60 * 60 // in seconds, because a Duration holds only 292 years
	limit := l.OfQuota(&LockQuota)
	if days := (end.Unix() - now.Unix() + day - 1) / day; days <= limit {
		return nil
	}
	return Faultf(code, "A lock of this account must end within %d days. Choose a shorter one, or ask the "+
		"operator to raise the limit '%s'.", limit, LockQuota.Kind)
}
