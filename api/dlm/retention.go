package dlm

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"eucad/api/ec2/image"
	"eucad/api/ec2/permission"
	"eucad/api/ec2/volume"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/dlm"
)

// deleteBatch limits the backups that one transaction deletes.
const deleteBatch = 50

// A verdict is the result of a review.
type verdict struct {
	again   time.Time // when it may change; zero if only a run changes it
	failure string    // for the owner
}

// review applies retention to each target. It writes only for those that have something to delete.
func (s *server) review(ctx context.Context, seen *dlm.Policy) error {
	var v verdict
	var targets []string
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		targets, err = dlm.Targets(ctx, rx, seen.ID)
		return err
	})
	for i := 0; err == nil && i < len(targets); i++ {
		var expired []inspected
		err = s.DB.Read(ctx, func(rx store.Rx) (err error) {
			expired, err = v.findExpired(ctx, rx, seen, targets[i])
			return err
		})
		if err == nil {
			err = s.countFinished(ctx, seen, targets[i])
		}
		if err == nil && len(expired) > 0 {
			err = s.writeCounting(ctx, seen, func(tx store.Tx, counts tally) error {
				return s.deleteExpired(ctx, tx, seen, targets[i], &v, counts)
			})
		}
	}
	if err != nil {
		return err
	}
	return s.change(ctx, seen, func(_ store.Tx, p *policy) error {
		p.Review, p.ReviewError = v.again, v.failure
		return nil
	})
}

// findExpired returns the backups of a target that may be deleted in this transaction.
func (v *verdict) findExpired(ctx context.Context, rx store.Rx, seen *dlm.Policy, target string) ([]inspected, error) {
	p, err := current(ctx, rx, seen)
	if p == nil {
		return nil, err
	}
	exists, tagged, err := p.findTarget(ctx, rx, target)
	if err != nil || exists && !tagged { // its owner has taken it out of the policy
		return nil, err
	}
	all, err := inspect(ctx, rx, p, target)
	if err != nil {
		return nil, err
	}
	if exists {
		v.failure = cmp.Or(v.failure, latestFailure(all))
	}
	expired, again := p.expired(all, rx.Now())
	if v.again = clock.Earliest(v.again, again); len(expired) == 0 {
		return nil, nil
	}
	if paused, err := deletion.Paused(ctx, rx); paused || rx.CheckAccountActive(ctx, p.AccountID) != nil {
		v.again = clock.Earliest(v.again, rx.Now().Add(recheck))
		return nil, err
	}
	return expired, nil
}

// expired returns those of a target's backups, newest first, that no schedule retains, and when to ask again.
// Only good backups count, and each schedule keeps its last good one at any age.
func (p *policy) expired(all []inspected, now time.Time) (expired []inspected, again time.Time) {
	newerGood, superseded := map[string]int64{}, false
	for _, b := range all {
		if b.condition == pending { // polled ever more slowly
			again = clock.Earliest(again, now.Add(min(max(now.Sub(p.Run.Started)/4, time.Second/4), recheck)))
			continue
		}
		keep := false
		for name, expires := range b.Expires {
			switch s := p.schedule(name); {
			case s == nil || newerGood[name] == 0 || expires.IsZero() != byCount(s.RetainRule):
				keep = true
			case expires.IsZero():
				keep = keep || newerGood[name] < *s.RetainRule.Count
			case expires.After(now):
				keep, again = true, clock.Earliest(again, expires)
			case expires.Before(p.Enabled): // as on AWS, what expired while the policy was disabled stays
				keep = true
			}
			if b.condition == good {
				newerGood[name]++
			}
		}
		if !keep || b.condition == gone || b.condition == failed && superseded {
			expired = append(expired, b)
		}
		superseded = superseded || b.condition != gone
	}
	return expired, again
}

func (s *server) deleteExpired(
	ctx context.Context, tx store.Tx, seen *dlm.Policy, target string, v *verdict, counts tally,
) error {
	expired, err := v.findExpired(ctx, tx.Rx, seen, target)
	deleted := 0
	for _, b := range expired {
		err := tx.Try(ctx, func() error { return s.deleteBackup(ctx, tx, b) })
		switch counts.addDeletion(b, err); {
		case err == nil:
			slog.Info("expired backup deleted", "account", b.AccountID, "policy", b.Policy, "id", b.ID)
			deleted++
		case cloud.FaultCode(err) == "" || cloud.IsDenial(cloud.FaultCode(err)):
			if err := note(&v.failure, "Cannot delete "+b.ID, err); err != nil {
				return err
			}
		default: // its owner has protected it, or made an image of it; the next review tries again
		}
		if deleted == deleteBatch {
			v.again = tx.Now()
			break
		}
	}
	return err
}

func (s *server) deleteBackup(ctx context.Context, tx store.Tx, b inspected) error {
	if b.isImage {
		if err := image.Deregister(ctx, s.ec2, tx, b.ID); err != nil {
			return err
		}
	}
	c := permission.NewChecker(ctx, s.ec2, tx.Rx, "DeleteSnapshot")
	if c.Each("snapshot", b.remaining); c.Err() != nil {
		return c.Err()
	}
	for _, id := range b.remaining {
		if err := volume.EndSnapshot(ctx, tx, id); err != nil {
			return err
		}
	}
	return dlm.Backups.Delete(ctx, tx, b.Backup)
}
