package ec2

import (
	"strings"
	"time"

	"eucad/store/cloud"
	"eucad/store/cloud/usage"
)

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
