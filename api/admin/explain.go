package admin

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// An Explanation tells what became of an instance, start by start, or what a
// volume that is being deleted waits for.
type Explanation struct {
	Instance string  `json:"instance,omitempty"`
	Volume   string  `json:"volume,omitempty"`
	Account  string  `json:"account"`
	Type     string  `json:"type"`
	State    string  `json:"state"`
	Reason   string  `json:"reason,omitempty"` // of the state, when it was not asked for or takes longer than usual
	Zone     string  `json:"zone"`
	Node     string  `json:"node"`
	Starts   []Start `json:"starts"` // the oldest first; very old ones are forgotten

	Pool      string   `json:"pool,omitempty"`      // of a volume; see poolName
	Instances []string `json:"instances,omitempty"` // to which a volume is attached

	Group string `json:"group,omitempty"` // the ARN of its Auto Scaling group
	Stack string `json:"stack,omitempty"` // the ARN of the stack that created it, or its group

	Service *ServiceGuest `json:"service,omitempty"` // absent for a tenant's own instance

	Targets []Target `json:"targets,omitempty"` // its registrations with load balancers

	// SystemsManager says why sessions and commands cannot reach a running instance.
	SystemsManager []string `json:"systems_manager,omitempty"`
}

// A Start is one boot of an instance, from the request on.
type Start struct {
	Boot      uint64     `json:"boot"`
	Began     time.Time  `json:"began"`
	Timeline  []Step     `json:"timeline"`
	Placement *Placement `json:"placement,omitempty"`
}

// A Step is a stretch of a start.
type Step struct {
	Phase string   `json:"phase"`
	AtMS  *float64 `json:"at_ms,omitempty"` // its end, since the start began; what a node did has none
	MS    float64  `json:"ms"`              // how long it took
	Text  string   `json:"text,omitempty"`
}

// A Placement is why an instance is on its node.
type Placement struct {
	Node    string  `json:"node"`
	Policy  string  `json:"policy,omitempty"`
	Why     string  `json:"why"`
	Failure string  `json:"failure,omitempty"` // of the site's policy, for which the default one stood in
	Others  []Other `json:"others"`
	Rest    []Rest  `json:"rest,omitempty"` // further nodes, by reason

	Preempted []string  `json:"preempted,omitempty"` // the Spot instances that had to make room
	Admission *Decision `json:"admission,omitempty"` // absent if the policy does not decide admission
	Price     *Decision `json:"price,omitempty"`     // of a Spot instance, when it was placed
}

// A Decision is what a policy decided about an instance, other than its node.
type Decision struct {
	Text    string `json:"text"`
	Policy  string `json:"policy,omitempty"`  // absent if the default decided
	Failure string `json:"failure,omitempty"` // of the site's policy, for which the default stood in
}

// An Other is a node that was not chosen.
type Other struct {
	Node string `json:"node"`
	Why  string `json:"why"`
}

// A Rest counts nodes that were not chosen for one reason.
type Rest struct {
	Nodes int    `json:"nodes"`
	Why   string `json:"why"`
}

func (s *Server) explain(r *http.Request) (Explanation, error) {
	e, err := s.Explain(r.Context(), r.PathValue("id"))
	if err == nil {
		err = s.DB.Read(r.Context(), func(rx store.Rx) error { return e.readOwners(r.Context(), rx) })
	}
	if err != nil || e.Instance == "" {
		return e, err
	}
	err = s.DB.Read(r.Context(), func(rx store.Rx) (err error) {
		e.Targets, err = explainRegistrations(r.Context(), rx, e.Instance)
		return err
	})
	if err == nil && e.State == string(cloud.Running) && e.Service == nil {
		e.SystemsManager, err = s.DiagnoseAgent(r.Context(), e.Account, e.Instance)
	}
	return e, err
}

// Explain returns the Explanation of any account's instance or volume. It has details that only operators may see.
func (s *Server) Explain(ctx context.Context, id string) (e Explanation, err error) {
	if strings.HasPrefix(id, "vol-") {
		return s.explainVolume(ctx, id)
	}
	if err := cloud.CheckID("i", id); err != nil {
		return e, err
	}
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		i, ok, err := ec2.Instances.Find(ctx, rx, id)
		if err != nil {
			return err
		}
		if !ok {
			return cloud.NotFound(id)
		}
		events, err := ec2.History(ctx, rx, id)
		e = Explanation{Instance: id, Account: tenantOf(&i), Type: i.Type, State: string(i.State), Zone: i.Zone,
			Node: i.Node, Starts: starts(events), Service: newServiceGuest(&i)}
		if why := i.Why(); why != nil {
			e.Reason = why.Message
		} else if i.Unresponsive() {
			e.Reason = "it fails its instance status check: read its console output, and then reboot it"
		}
		return err
	})
	return e, err
}

// explainVolume tells of a volume where it is and, while it is being deleted,
// what that waits for if it takes longer than usual.
func (s *Server) explainVolume(ctx context.Context, id string) (e Explanation, err error) {
	if err := cloud.CheckID("vol", id); err != nil {
		return e, err
	}
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		v, ok, err := ec2.Volumes.Find(ctx, rx, id)
		if err != nil || !ok {
			return cmp.Or(err, cloud.NotFound(id))
		}
		set, err := ec2.PoolsOf(ctx, rx, v.Zone)
		e = Explanation{Volume: id, Account: v.AccountID, Type: v.Type, State: string(v.State), Reason: v.Late,
			Zone: v.Zone, Node: v.Node, Starts: []Start{}, Pool: poolName(set, &v), Instances: attachedTo(&v)}
		if owner, _, _ := store.Accounts.Find(ctx, rx, v.AccountID); owner.Tenant != "" { // eucad check names damage
			e.Account = owner.Tenant
		}
		if v.Move != nil && e.Reason == "" {
			e.Reason = "its data is moving to another pool: see eucad pool status"
		}
		for _, a := range v.Attachments() {
			if a.Attachment == cloud.Detaching && !a.Forced && e.Reason == "" {
				e.Reason = "the guest of " + a.InstanceID + " has not released it: if that guest does not respond, run " +
					"aws ec2 stop-instances --force --instance-ids " + a.InstanceID
			}
		}
		if v.Recycled != nil && v.State != cloud.VolumeDeleting {
			e.State, e.Reason = "recycled", "it is deleted, and its owner can restore it: see eucad recycle-bin list"
			if v.Service != "" {
				e.Reason = "its database has given it up; eucad rds recover gives its data to the owner"
			}
		}
		return err
	})
	return e, err
}

// starts sorts events, which are in the order in which they were written, by
// the starts that they belong to.
func starts(events []cloud.Event) []Start {
	out := []Start{}
	at := map[uint64]int{}
	last := map[uint64]time.Time{}
	for _, e := range inOrder(events) {
		i, ok := at[e.Boot]
		if !ok {
			i = len(out)
			at[e.Boot], last[e.Boot] = i, e.At
			out = append(out, Start{Boot: e.Boot, Began: e.At})
		}
		s := &out[i]
		if e.Kind == cloud.EventNode {
			for _, p := range e.Phases {
				s.Timeline = append(s.Timeline, Step{Phase: "node: " + p.Name, MS: ms(p.Took)})
			}
			continue
		}
		since := ms(e.At.Sub(s.Began))
		step := Step{Phase: string(e.Kind), AtMS: &since, MS: ms(e.At.Sub(last[e.Boot])), Text: e.Text}
		if c := e.Choice; c != nil {
			step.Text, s.Placement = "on "+c.Node, newPlacement(c)
		}
		s.Timeline = append(s.Timeline, step)
		last[e.Boot] = e.At
	}
	return out
}

// inOrder returns the events with what a node did before its machine ran in
// front of that: its phases may be told in a second report.
func inOrder(events []cloud.Event) []cloud.Event {
	out := make([]cloud.Event, 0, len(events))
	for _, e := range events {
		at := len(out)
		for e.Kind == cloud.EventNode && at > 0 && out[at-1].Boot == e.Boot &&
			out[at-1].Kind != cloud.EventPlan && out[at-1].Kind != cloud.EventWaiting && out[at-1].Kind != cloud.EventPlaced {
			at--
		}
		out = slices.Insert(out, at, e)
	}
	return out
}

func newPlacement(c *cloud.Choice) *Placement {
	p := &Placement{Node: c.Node, Policy: c.Policy, Why: c.Why, Failure: c.Failure, Others: []Other{},
		Preempted: c.Preempted, Admission: (*Decision)(c.Admission), Price: (*Decision)(c.Price)}
	for _, o := range c.Others {
		p.Others = append(p.Others, Other(o))
	}
	for _, r := range c.Rest {
		p.Rest = append(p.Rest, Rest(r))
	}
	return p
}

// ms returns d in milliseconds, to the microsecond.
func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
