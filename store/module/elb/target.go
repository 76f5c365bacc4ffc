package elb

import (
	"context"
	"net/netip"
	"time"

	"eucad/store"
)

// A Target is one registration of an instance, an address or a function.
type Target struct {
	ID, AccountID string     // a new registration gets a NewID
	Group         string     // the ARN of a target group or a Classic Load Balancer
	InstanceID    string     `json:",omitempty"`
	IP            netip.Addr `json:",omitzero"`
	Function      string     `json:",omitempty"` // its ARN
	Port          uint16     `json:",omitempty"` // 0 in a Classic Load Balancer
	Zone          string     `json:",omitempty"` // of an IP; "" for all
	Drained       time.Time  `json:",omitzero"`  // when draining ends, once it is deregistered

	Awaits []string `json:",omitempty"` // the ARNs of load balancers that may have connections to it, while it drains
	Idle   bool     `json:",omitempty"` // none has any
	IPv6   bool     `json:",omitempty"` // as in its target group, which it may outlive while it drains
}

// Targets are keyed by ID.
var Targets = store.NewTable(
	store.Noun{Kind: KindTarget, Uses: []store.Use{{Kind: "'" + QuotaAllTargets + "'", N: "1"}}},
	func(t *Target) (id, account string) { return t.ID, t.AccountID },
	store.Column[Target]{Name: "target_group", Value: func(t *Target) any { return t.Group }},
	store.Column[Target]{Name: "target", Value: func(t *Target) any { return t.Name() }},
	store.Column[Target]{Name: "drained", Value: func(t *Target) any { return max(0, t.Drained.UnixMilli()) }},
)

var targetsOfGroup = Targets.Where("target_group = ?")

// TargetsOf returns the targets of a target group or a Classic Load Balancer.
func TargetsOf(ctx context.Context, r store.Reader, arn string) ([]Target, error) {
	return Targets.Query(ctx, r, targetsOfGroup, arn)
}

var (
	targetsNamed    = Targets.Where("target = ?")
	drainingTargets = Targets.Where("id IN (SELECT id FROM elb_target WHERE drained > 0)")
)

// TargetsNamed returns all accounts' targets with a Name.
func TargetsNamed(ctx context.Context, r store.Reader, name string) ([]Target, error) {
	return Targets.Query(ctx, r, targetsNamed, name)
}

// DrainingTargets returns the deregistered targets of all accounts.
func DrainingTargets(ctx context.Context, r store.Reader) ([]Target, error) {
	return Targets.Query(ctx, r, drainingTargets)
}

// Name returns the instance's ID, the address or the function's ARN.
func (t *Target) Name() string {
	if t.IP.IsValid() {
		return t.IP.String()
	}
	return t.InstanceID + t.Function
}

// Draining reports whether t was deregistered.
func (t *Target) Draining() bool { return !t.Drained.IsZero() }

// Deregister lets t drain for at most delay, or deletes it if that is 0. A target that is draining keeps its deadline.
func (t *Target) Deregister(ctx context.Context, tx store.Tx, delay time.Duration) error {
	switch {
	case t.Draining():
		return nil
	case delay == 0:
		return Targets.Delete(ctx, tx, *t)
	}
	t.Drained = tx.Now().Add(delay)
	if err := t.await(ctx, tx); err != nil {
		return err
	}
	return t.putDraining(ctx, tx)
}

// resume cancels a deregistration.
func (t *Target) resume() { t.Drained, t.Awaits, t.Idle = time.Time{}, nil, false }

func deleteTargets(ctx context.Context, tx store.Tx, group string, selected func(*Target) bool) error {
	targets, err := TargetsOf(ctx, tx, group)
	for _, t := range targets {
		if selected(&t) {
			if err := Targets.Delete(ctx, tx, t); err != nil {
				return err
			}
		}
	}
	return err
}

func anyTarget(*Target) bool { return true }
