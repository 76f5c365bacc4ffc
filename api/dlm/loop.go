package dlm

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/module/dlm"
	"eucad/store/module/outbox"
)

const (
	// recheck is how long a policy waits for its role, or for the end of a pause.
	recheck = 10 * time.Minute

	// maxSetback is how far the clock may go back without a new plan. Beyond it, repeating a time of day is better than
	// making no backups until the clock has caught up.
	maxSetback = time.Hour
)

func (s *server) controller() service.Controller {
	return service.Controller{Name: "lifecycle policies", On: []store.Kind{dlm.KindPolicy}, Step: s.advance,
		Suspended: service.Drop, InDoubt: service.Continue,
		Due: func(ctx context.Context, rx store.Rx) ([]store.Due, error) {
			return dlm.Due(ctx, rx, rx.Now().Add(maxSetback))
		}}
}

// advance takes one step of a policy. Its write causes the next.
func (s *server) advance(ctx context.Context, item store.Due) error {
	var row dlm.Policy
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		row, _, err = dlm.Policies.Find(ctx, rx, item.ID)
		return err
	})
	switch now := s.DB.Now(); {
	case err != nil:
		return err
	case row.Planned.After(now.Add(maxSetback)):
		return s.change(ctx, &row, func(store.Tx, *policy) error { return nil }) // save makes the new plan
	case row.Due.IsZero() || row.Due.After(now):
		return nil
	}
	if err = s.step(ctx, &row); err == nil || store.Unusable(err) {
		return err
	}
	return errors.Join(err, s.noteDelay(ctx, row.ID))
}

func (s *server) step(ctx context.Context, row *dlm.Policy) error {
	source := service.Source{Service: principal, Account: row.AccountID, ARN: s.arn(row)}
	asRole, denied := s.AsRole(ctx, source, row.RoleARN, row.Origin)
	var refusal string
	if errors.Is(denied, service.ErrRevoked) {
		refusal = denied.Error()
	}
	if err := note(&refusal, "The execution role is missing or does not trust "+principal, denied); err != nil {
		return err
	}
	review := false
	err := s.change(ctx, row, func(tx store.Tx, p *policy) error {
		inactive := tx.CheckAccountActive(ctx, p.AccountID)
		switch {
		case inactive != nil && cloud.FaultCode(inactive) == "":
			return inactive
		case inactive != nil:
			p.skipRun(tx.Now())
			return nil
		case denied != nil:
			p.awaitRole(tx.Now(), refusal)
			return nil
		case len(p.Run.Left) > 0:
			return s.continueRun(asRole, tx, p)
		}
		if due := p.takeDue(tx.Now()); due != nil {
			return p.startRun(ctx, tx, due)
		}
		review = true
		return nil
	})
	if err != nil || !review {
		return err
	}
	return s.review(asRole, row)
}

// current returns a policy, or nil if its owner has changed or deleted it since it was read as seen.
func current(ctx context.Context, rx store.Rx, seen *dlm.Policy) (*policy, error) {
	row, ok, err := dlm.Policies.Find(ctx, rx, seen.ID)
	if !ok || row.Details != seen.Details || row.RoleARN != seen.RoleARN || !row.Enabled.Equal(seen.Enabled) {
		return nil, err
	}
	return decode(&row)
}

// change saves what f makes of a policy that is still current, and announces a new failure.
func (s *server) change(ctx context.Context, seen *dlm.Policy, f func(store.Tx, *policy) error) error {
	return s.writeCounting(ctx, seen, func(tx store.Tx, counts tally) error {
		p, err := current(ctx, tx.Rx, seen)
		if p == nil {
			return err
		}
		p.tally = counts
		was, _ := p.state()
		if err := f(tx, p); err != nil {
			return err
		}
		state, cause := p.state()
		if err := p.save(ctx, tx); err != nil || state == was || state != "ERROR" {
			return err
		}
		slog.Info("lifecycle policy failed", "account", p.AccountID, "policy", p.ID, "err", cause)
		return outbox.Emit(ctx, tx, outbox.Event{Account: p.AccountID, Source: "aws.dlm",
			DetailType: "DLM Policy State Change", Resources: []string{s.arn(seen)},
			Detail: map[string]string{"state": state, "cause": cause, "policy_id": s.arn(seen)}})
	})
}

// save stores a policy with the time of its next step.
func (p *policy) save(ctx context.Context, tx store.Tx) error {
	now := tx.Now()
	if p.Planned.Sub(now) >= maxSetback {
		p.reschedule(now)
		p.Review, p.Retry = now, time.Time{}
		if p.Enabled.After(now) {
			p.Enabled = now
		}
	}
	p.Planned, p.Due = now, p.Review
	for _, next := range p.Next {
		p.Due = clock.Earliest(p.Due, next)
	}
	switch {
	case p.Enabled.IsZero():
		p.Due = time.Time{}
	case p.Retry.After(now):
		p.Due = p.Retry
	case len(p.Run.Left) > 0:
		p.Due = now // behind the policies that are waiting
	}
	return dlm.Policies.Put(ctx, tx, *p.Policy)
}

// awaitRole puts off all work of a policy whose role cannot be assumed.
func (p *policy) awaitRole(now time.Time, refusal string) {
	p.ReviewError, p.Review, p.Retry = refusal, now, now.Add(recheck)
}

// noteDelay tells the owner of a policy that fails for a reason of ours. The next review clears the message.
func (s *server) noteDelay(ctx context.Context, id string) error {
	const delayed = "An internal error delays this policy. If it lasts, ask the operator of this cloud."
	return s.DB.Write(ctx, func(tx store.Tx) error {
		p, _, err := dlm.Policies.Find(ctx, tx, id)
		if p.Due.IsZero() || p.ReviewError == delayed {
			return err
		}
		p.Review, p.ReviewError = tx.Now(), delayed
		return dlm.Policies.Put(ctx, tx, p)
	})
}

// note keeps the first Fault as a status message for the owner, and returns any other error.
func note(message *string, what string, err error) error {
	f, ok := errors.AsType[*cloud.Fault](err)
	if !ok {
		return err
	}
	if *message == "" {
		*message = fmt.Sprintf("%.500s", what+": "+f.Code+": "+f.Msg)
	}
	return nil
}
