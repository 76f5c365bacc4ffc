package secretsmanager

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"
	"uuid"

	"eucad/store"
	"eucad/store/module/outbox"
)

// Principal is the name in which Secrets Manager calls functions.
const Principal = "secretsmanager.amazonaws.com"

// A Rotation says how a function changes a secret.
type Rotation struct {
	Enabled  bool   `json:",omitempty"`
	Function string // its ARN
	Rules    Rules  `json:",omitzero"`

	Last time.Time `json:",omitzero"` // when one last succeeded
	Next time.Time `json:",omitzero"` // the start of its next window

	Run    Run   `json:",omitzero"`
	Orders int64 `json:",omitempty"` // counts the messages that start a Run; only the last is valid
}

// A Run is a rotation that has begun, and has neither succeeded nor been cancelled.
type Run struct {
	Version string // it has the label Pending before it has a value
	Token   string // AWS's RotationToken
	Test    bool   `json:",omitempty"` // only testSecret is called, and then the version is removed
}

// Unfinished returns the version that an earlier rotation has left behind, or "".
func (s *Secret) Unfinished() string {
	if pending := s.Stages[Pending]; pending != s.Stages[Current] {
		return pending
	}
	return ""
}

// Rotate labels a version as Pending, and sends the message that makes the function run. The caller stores s.
func (s *Secret) Rotate(ctx context.Context, tx store.Tx, version string, test bool, traceHeader string) error {
	r := &s.Rotation
	if r.Run.Version != version {
		r.Run = Run{Version: version, Token: uuid.New().String(), Test: test}
	}
	r.Orders++
	return cmp.Or(s.MoveStages(version, Pending), outbox.Send(ctx, tx, outbox.Message{Account: s.AccountID,
		Service: Principal, SourceARN: s.ARN, Body: r.Order(), Unordered: true, TraceHeader: traceHeader}))
}

// Order returns the body of the last message that Rotate has sent.
func (r *Rotation) Order() string { return strconv.FormatInt(r.Orders, 10) }

// EndRun forgets the Run, and removes the version of a test. The caller stores s.
func (s *Secret) EndRun(ctx context.Context, tx store.Tx) error {
	run := s.Rotation.Run
	if s.Rotation.Run = (Run{}); !run.Test {
		return nil
	}
	if s.Stages[Pending] == run.Version {
		delete(s.Stages, Pending)
	}
	v := s.Version(run.Version)
	if v == nil || s.StagesOf(v.ID) != nil { // somebody has given it another label
		return nil
	}
	s.Versions = slices.DeleteFunc(s.Versions, func(other *Version) bool { return other == v })
	return values.Delete(ctx, tx, s.value(v, nil))
}

// Postpone restarts the interval, because the secret has a new value.
func (r *Rotation) Postpone(now time.Time) {
	if r.Enabled && !r.Rules.isCron() {
		r.Next = r.Rules.Next(now)
	}
}

// RotateIfDue starts the rotation whose window has begun.
func RotateIfDue(ctx context.Context, tx store.Tx, arn string) error {
	s, ok, err := secrets.Find(ctx, tx, arn)
	r := &s.Rotation
	if !ok || !s.Deleted.IsZero() || r.Next.IsZero() || r.Next.After(tx.Now()) {
		return err
	}
	if r.Run.Test {
		if err := s.EndRun(ctx, tx); err != nil {
			return err
		}
	}
	r.Next = r.Rules.Next(tx.Now())
	if _, labelled := s.Stages[Pending]; !labelled && len(s.Stages) >= maxStages { // only its owner can make room
		return secrets.Put(ctx, tx, s)
	}
	return cmp.Or(s.Rotate(ctx, tx, cmp.Or(s.Unfinished(), uuid.New().String()), false, ""), s.Save(ctx, tx))
}

// ReplanRotations corrects the windows that were planned while the clock was ahead.
func ReplanRotations(ctx context.Context, tx store.Tx) error {
	all, err := secrets.Query(ctx, tx, planned)
	for i := 0; err == nil && i < len(all); i++ {
		r := &all[i].Rotation
		if next := r.Rules.Next(tx.Now()); r.Next.After(next) {
			r.Next = next
			err = secrets.Put(ctx, tx, all[i])
		}
	}
	return err
}

// Rotating returns an account's secrets whose rotation is enabled.
func Rotating(ctx context.Context, rx store.Rx, account string) ([]Secret, error) {
	all, err := secrets.List(ctx, rx, account)
	return slices.DeleteFunc(all, func(s Secret) bool { return !s.Rotation.Enabled || !s.Deleted.IsZero() }), err
}

var planned = secrets.Where("expires > 0")
