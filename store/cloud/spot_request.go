package cloud

import (
	"encoding/json"
	"strings"
	"time"
)

// The states of a SpotRequest.
const (
	SpotOpen      = "open"
	SpotActive    = "active"
	SpotDisabled  = "disabled" // its instance is stopped
	SpotClosed    = "closed"
	SpotFailed    = "failed" // its launch specification is no longer valid
	SpotCancelled = "cancelled"
)

// The status codes of a SpotRequest (EC2 user guide: "Get the status of a Spot Instance request").
const (
	SpotPendingEvaluation    = "pending-evaluation"
	SpotNotScheduledYet      = "not-scheduled-yet"
	SpotNoCapacity           = "capacity-not-available"
	SpotPriceTooLow          = "price-too-low"
	SpotUnfulfillable        = "constraint-not-fulfillable"
	SpotLaunchGroupWaits     = "launch-group-constraint"
	SpotBadParameters        = "bad-parameters"
	SpotExpired              = "schedule-expired"
	SpotCancelledEarly       = "canceled-before-fulfillment"
	SpotSystemError          = "system-error"
	SpotFulfilled            = "fulfilled"
	SpotCancelledRunning     = "request-canceled-and-instance-running"
	SpotMarkedForStop        = "marked-for-stop"
	SpotMarkedForTermination = "marked-for-termination"
	SpotStoppedByUser        = "instance-stopped-by-user"
	SpotStoppedByPrice       = "instance-stopped-by-price"
	SpotStoppedNoCapacity    = "instance-stopped-no-capacity"
	SpotTerminatedByUser     = "instance-terminated-by-user"
	SpotTerminatedByPrice    = "instance-terminated-by-price"
	SpotTerminatedNoCapacity = "instance-terminated-no-capacity"
	SpotTerminatedWithGroup  = "instance-terminated-launch-group-constraint"
	SpotTerminatedByService  = "instance-terminated-by-service"
)

// SpotRetention is how long a request stays visible after it has ended and its instance has terminated, as on EC2.
const SpotRetention = 4 * time.Hour

// spotRetry delays a persistent request after its instance has failed, so that a bad image is not launched in a loop.
const spotRetry = time.Minute

// SpotAbandoned is the reason of a stopped Spot instance that is terminated because no request can start it.
var SpotAbandoned = StateReason{Code: "Server.SpotInstanceTermination",
	Message: "Server.SpotInstanceTermination: The Spot request cannot start the stopped instance again"}

// A SpotRequest asks for one Spot instance at a time.
type SpotRequest struct {
	ID, AccountID string
	Created       time.Time

	Type       string
	CPUs       int
	Persistent bool      `json:",omitempty"`
	Stops      bool      `json:",omitempty"` // InstanceInterruptionBehavior is stop or hibernate
	Hibernates bool      `json:",omitempty"`
	MaxPrice   float64   `json:",omitempty"` // 0 for none
	ValidFrom  time.Time `json:",omitzero"`
	ValidUntil time.Time `json:",omitzero"`

	Launch     json.RawMessage // a RunInstances request, without its user data
	SealedData []byte          `json:",omitempty"` // the user data, while there can be another launch
	Origin     *Origin         `json:",omitempty"` // likewise

	State   string
	Status  string
	Fault   *Fault    `json:",omitempty"` // of the last attempt to launch or start, unless Status says it all
	Updated time.Time // when State or Status changed
	Retry   time.Time `json:",omitzero"` // no attempt is made before

	// Its latest instance. Pending and stopping count as running, and so does a stop that eucad itself will undo.
	InstanceID    string        `json:",omitempty"`
	InstanceState InstanceState `json:",omitempty"`
	Zone          string        `json:",omitempty"`

	// Kept protects a stopped instance from the end of its request. It is set unless the instance was interrupted, or
	// its owner stopped it under a valid persistent request: a crash or an operator's stop must not delete its volumes.
	Kept bool `json:",omitempty"`

	// InFleet leaves it to a fleet or group to start the instance again, or to replace it.
	InFleet bool `json:",omitempty"`

	// Recheck says that a failover or a drain has cleared the instance's notice, which may have been for its price.
	Recheck bool `json:",omitempty"`

	// The instances of an account's LaunchGroup launch together, and are interrupted together. GroupInterrupted is set
	// from the first one's notice until the instance of this request has ended.
	LaunchGroup      string `json:",omitempty"`
	GroupInterrupted bool   `json:",omitempty"`
}

// Set changes the state and the status.
func (r *SpotRequest) Set(state, status string, now time.Time) {
	if status != r.Status || state != r.State {
		r.Updated = now
	}
	r.State, r.Status, r.Fault = state, status, nil
	if r.Ended() || !r.Persistent && state != SpotOpen {
		r.SealedData, r.Origin = nil, nil
	}
}

// Ended reports whether r will never launch or start an instance again.
func (r *SpotRequest) Ended() bool {
	return r.State == SpotClosed || r.State == SpotCancelled || r.State == SpotFailed
}

// HasInstance reports whether r has an instance that is not terminated.
func (r *SpotRequest) HasInstance() bool { return r.InstanceID != "" && r.InstanceState != Terminated }

// Interrupted reports whether the instance of r is stopped against its owner's will. Only eucad starts it then.
func (r *SpotRequest) Interrupted() bool {
	return r.InstanceState == Stopped && r.Persistent && !r.Ended() && r.Status != SpotStoppedByUser
}

// Abandoned reports whether the instance of r is stopped, and is to be terminated because r has ended.
func (r *SpotRequest) Abandoned() bool {
	return r.InstanceState == Stopped && !r.Kept && (!r.Persistent || r.Ended())
}

// OwesNotice reports whether the instance of r has yet to be interrupted with its launch group.
func (r *SpotRequest) OwesNotice() bool {
	return r.GroupInterrupted && r.InstanceState == Running && r.Status != SpotMarkedForTermination
}

// Waits reports whether r is waiting to launch or start an instance.
func (r *SpotRequest) Waits() bool {
	return r.State == SpotOpen || r.State == SpotDisabled && r.Interrupted() && !r.InFleet
}

// Expires reports whether ValidUntil still applies. A one-time request is past it once it is fulfilled.
func (r *SpotRequest) Expires() bool {
	return !r.ValidUntil.IsZero() && !r.Ended() && (r.Persistent || r.State == SpotOpen)
}

// Due returns from when r needs work that no change of its instance will trigger, and whether it ever does.
func (r *SpotRequest) Due() (time.Time, bool) {
	switch {
	case r.Abandoned(), r.Recheck, r.OwesNotice():
		return time.Unix(0, 0), true
	case r.Waits() && r.Expires() && r.ValidUntil.Before(r.Retry):
		return r.ValidUntil, true
	case r.Waits() && !r.Retry.IsZero():
		return r.Retry, true
	case r.Waits():
		return time.Unix(0, 0), true // whatever happens to the clock
	case r.Ended():
		return r.Updated.Add(SpotRetention), !r.HasInstance()
	}
	return r.ValidUntil, r.Expires()
}

// Cancel ends r. A running instance continues. The status is that of a request that has no instance.
func (r *SpotRequest) Cancel(status string, now time.Time) {
	switch {
	case r.Ended():
	case !r.HasInstance():
		r.Set(SpotCancelled, status, now)
	case r.Status == SpotFulfilled:
		r.Set(SpotCancelled, SpotCancelledRunning, now)
	default:
		r.Set(SpotCancelled, r.Status, now)
	}
}

// Follow updates r after a change of its instance, and reports whether r has changed.
func (r *SpotRequest) Follow(i *Instance, now time.Time) bool {
	instance := i.State
	if !i.Ending() && (i.State != Stopped || i.Imaging != "" || i.Restarts()) {
		instance = Running
	}
	state, status := r.State, r.Status
	switch {
	case instance == Running:
		state, status = SpotActive, r.runningStatus(i)
		r.Recheck = r.MaxPrice > 0 && !i.Spot.Interrupted() &&
			(r.Recheck || r.Status == SpotMarkedForStop || r.Status == SpotMarkedForTermination)
	case instance == r.InstanceState: // its outcome is recorded
	case instance == Stopped:
		state, status = SpotDisabled, r.stoppedStatus(i)
		byOwner := i.Reason == nil || strings.HasPrefix(i.Reason.Code, "Client.")
		r.Kept = !i.Spot.Interrupted() && !(byOwner && r.Persistent && !r.Ended())
	case instance == Terminated:
		state, status = SpotClosed, terminatedStatus(i)
		if r.Persistent && !r.InFleet {
			state = SpotOpen
		}
	}
	if r.Ended() {
		state = r.State
	}
	if instance == r.InstanceState && state == r.State && status == r.Status {
		return false
	}
	r.InstanceState, r.Zone, r.Retry = instance, i.Zone, time.Time{}
	r.GroupInterrupted = r.GroupInterrupted && instance != Terminated && (instance != Stopped || i.Spot.Interrupted())
	if failed(i) {
		r.Retry = now.Add(spotRetry)
	}
	r.Set(state, status, now)
	return true
}

func (r *SpotRequest) runningStatus(i *Instance) string {
	switch {
	case i.Spot.Interrupted() && i.Spot.Stops:
		return SpotMarkedForStop
	case i.Spot.Interrupted():
		return SpotMarkedForTermination
	case r.Ended():
		return SpotCancelledRunning
	}
	return SpotFulfilled
}

// stoppedStatus returns SpotStoppedByUser unless eucad is to start or terminate the stopped instance.
func (r *SpotRequest) stoppedStatus(i *Instance) string {
	if !i.Spot.Interrupted() && !(failed(i) && r.Persistent) {
		return SpotStoppedByUser
	}
	return outcome(i, SpotStoppedByUser, SpotStoppedByPrice, SpotStoppedNoCapacity)
}

func terminatedStatus(i *Instance) string {
	switch {
	case failed(i):
		return SpotSystemError
	case i.Reason != nil && *i.Reason == SpotAbandoned:
		return SpotTerminatedByService
	case i.Spot.Interruption.Cause == CauseGroup:
		return SpotTerminatedWithGroup
	}
	return outcome(i, SpotTerminatedByUser, SpotTerminatedByPrice, SpotTerminatedNoCapacity)
}

// ReasonFailed is the state reason of an instance that crashed or could not start.
const ReasonFailed = "Server.InternalError"

func failed(i *Instance) bool { return i.Reason != nil && i.Reason.Code == ReasonFailed }

// outcome chooses the status that says why i no longer runs. A guest that shuts down after its notice was interrupted.
func outcome(i *Instance, byUser, byPrice, noCapacity string) string {
	switch {
	case i.Reason.ByUser():
		return byUser
	case i.Spot.Interruption.Cause == CausePrice:
		return byPrice
	case i.Spot.Interrupted(), i.Reason != nil && strings.HasPrefix(i.Reason.Code, "Server."):
		return noCapacity
	}
	return byUser
}
