package ec2

import (
	"strings"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
)

// MeterStall counts a period in which a volume could not do I/O as downtime of the instances that hold it. The ledger
// ignores the parts in which an instance did not run, or was down anyway.
func MeterStall(tx store.Tx, v *cloud.Volume, from, to time.Time, cause string) {
	for _, a := range v.Attachments() {
		start := max(from.UnixMilli(), a.Attached.UnixMilli())
		if length := to.UnixMilli() - start; length > 0 && a.Holder != "" {
			tx.Meter(usage.Event{Op: usage.Stalled, Account: v.AccountID, ID: a.InstanceID, Wall: start, N: length,
				Health: usage.Health{Cause: cause}})
		}
	}
}

// pauseCauses follow the name of a node. A share counts against the cloud too, because it applies only while the
// operator's disk is nearly full, and to space that the account was granted.
var pauseCauses = map[cloud.Pause]string{
	cloud.PausedDiskFull:  "had no space for its local disks",
	cloud.PausedOverShare: "had a nearly full disk, and the account was over its disk-share",
	cloud.PausedNoLease:   "could not reach a head",
}

// instanceHealth returns what an instance's row says about the service that its owner receives.
func instanceHealth(i *cloud.Instance) (h usage.Health) {
	var reason string
	if i.Reason != nil {
		reason = i.Reason.Code
	}
	switch {
	case i.State == cloud.Running:
		if i.Impaired {
			h.Missing, h.Cause = 1, "node "+i.Node+" was unreachable"
		} else if why := pauseCauses[i.Paused]; why != "" {
			h.Missing, h.Cause = 1, "it was paused, because node "+i.Node+" "+why
		}
		return h
	case i.State == cloud.Pending && i.Preempting:
		return usage.Health{Node: i.Node, Cause: "it waited for Spot instances to leave node " + i.Node}
	case i.State == cloud.Pending:
		return usage.Health{Node: i.Node, Cause: i.Late}
	case i.Restarts() && reason == "Server.ScheduledStop" && !i.Ending():
		h.Missing, h.Cause = 1, "its node was drained, and it could not migrate live"
	case reason == "Server.InternalError", reason == "Server.InsufficientInstanceCapacity":
		h.Failed, h.Cause = true, strings.TrimSpace(strings.TrimPrefix(i.Reason.Message, reason+":")+" "+i.Reason.Detail)
	case i.IsSpot():
		return noticeHealth(i, strings.HasPrefix(reason, "Server.SpotInstance"))
	}
	return h
}

// noticeHealth describes the notice of a Spot instance that no longer runs.
func noticeHealth(i *cloud.Instance, reclaimed bool) usage.Health {
	n := &i.Spot.Interruption
	// The period lasts until the deadline, even if the guest shuts down earlier or its node reports that later.
	end := n.Deadline
	switch reclaimed = reclaimed || n.Expired; {
	case i.Spot.Hibernates: // it is promised no notice
		return usage.Health{}
	case n.Delivered.IsZero() && !reclaimed:
		return usage.Health{}
	case n.Delivered.IsZero():
		return usage.Health{Interrupted: true, Shortfall: cloud.SpotNotice.Milliseconds(),
			Cause: "its node never confirmed that it served the notice"}
	case reclaimed && i.Impaired && i.StatusSince.Before(end): // its node was lost first
		end = i.StatusSince
	}
	given := max(end.Sub(n.Delivered), 0).Round(time.Second)
	if given >= cloud.SpotNotice {
		return usage.Health{Interrupted: true}
	}
	return usage.Health{Interrupted: true, Shortfall: (cloud.SpotNotice - given).Milliseconds(),
		Cause: "it was interrupted " + given.String() + " after its notice"}
}
