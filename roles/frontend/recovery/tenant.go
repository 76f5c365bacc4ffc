package recovery

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"eucad/api/admin"
	"eucad/api/console/restore"
	"eucad/store/backup"
	"eucad/store/backup/item"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
	"eucad/store/module/ec2"
)

const (
	maxWaiting = 10 // restores of one account
	maxListed  = 20 // likewise, with those that have ended
)

// Tenants restores accounts' own volumes and instances from the scheduled target, one at a time. Jobs are only in
// memory: a restore adds its rows in its last step, so one that a restart interrupts leaves nothing behind.
type Tenants struct {
	*Restorer
	shelf *shelf // nil unless the operator allows this
	trail *audit.Trail
	wake  chan struct{}

	revision atomic.Uint64
	jobsMu   sync.Mutex
	jobs     []*tenantJob // oldest first
}

type tenantJob struct {
	restore.Job
	call cloud.Call
	path string
}

// NewTenants returns the restore.Source of the console. Without a target, it allows nothing.
func NewTenants(r *Restorer, target string, trail *audit.Trail) *Tenants {
	t := &Tenants{Restorer: r, trail: trail, wake: make(chan struct{}, 1)}
	if target != "" {
		t.shelf = &shelf{dir: r.Dir, target: target}
	}
	return t
}

// Allowed implements restore.Source.
func (t *Tenants) Allowed() bool { return t.shelf != nil }

// Revision implements restore.Source.
func (t *Tenants) Revision() uint64 { return t.revision.Load() }

// Backups implements restore.Source.
func (t *Tenants) Backups(ctx context.Context) (times []time.Time, _ error) {
	all, err := t.shelf.backups(ctx)
	for _, e := range all {
		times = append(times, e.Time)
	}
	return times, forTenant(err)
}

// Contents implements restore.Source.
func (t *Tenants) Contents(ctx context.Context, made time.Time) ([]restore.Item, error) {
	_, items, err := t.shelf.contents(ctx, made, cloud.CallFrom(ctx).AccountID)
	return items, forTenant(err)
}

// forTenant keeps paths and other accounts' names out of an error.
func forTenant(err error) error {
	if err == nil || cloud.FaultCode(err) != "" || errors.Is(err, context.Canceled) {
		return err
	}
	slog.Warn("cannot read a backup for a tenant", "err", err)
	return refuse("The backup cannot be read now. The operator finds the cause in eucad's log.")
}

// Jobs implements restore.Source.
func (t *Tenants) Jobs(ctx context.Context) (own []restore.Job) {
	t.jobsMu.Lock()
	defer t.jobsMu.Unlock()
	for _, j := range slices.Backward(t.jobs) {
		if j.call.AccountID == cloud.CallFrom(ctx).AccountID {
			own = append(own, j.Job)
		}
	}
	return own
}

// Start implements restore.Source.
func (t *Tenants) Start(ctx context.Context, made time.Time, id string) error {
	j := &tenantJob{Job: restore.Job{ID: id, Backup: made, Started: t.DB.Now()}, call: cloud.CallFrom(ctx)}
	path, items, err := t.shelf.contents(ctx, made, j.call.AccountID)
	if err == nil && !slices.ContainsFunc(items, func(i restore.Item) bool { return i.ID == id && !i.Data.IsZero() }) {
		err = refuse("This backup has no data of a volume or instance %s of your account.", cloud.Clip(id))
	}
	if j.path = path; err == nil {
		err = t.enqueue(j)
	}
	e := audit.New(j.call, j.Started)
	e.Parameters = map[string]string{"ResourceId": cloud.Clip(id), "Backup": made.Format(time.RFC3339)}
	err = forTenant(err)
	e.Error = cloud.FaultCode(err)
	t.trail.Add(e)
	return err
}

func (t *Tenants) enqueue(j *tenantJob) error {
	t.jobsMu.Lock()
	defer t.jobsMu.Unlock()
	listed, waiting, oldest := 0, 0, -1
	for n, other := range slices.Backward(t.jobs) {
		if other.call.AccountID != j.call.AccountID {
			continue
		}
		if listed++; other.Ended {
			oldest = n
		} else if waiting++; other.ID == j.ID && other.Backup.Equal(j.Backup) { // a second click
			return nil
		}
	}
	if waiting >= maxWaiting {
		return cloud.Faultf("LimitExceeded", "%d restores of your account are waiting. Try again later.", waiting)
	}
	if listed >= maxListed {
		t.jobs = slices.Delete(t.jobs, oldest, oldest+1)
	}
	t.jobs = append(t.jobs, j)
	t.revision.Add(1)
	select {
	case t.wake <- struct{}{}:
	default:
	}
	return nil
}

// Run works off the jobs until ctx ends. Accounts take turns.
func (t *Tenants) Run(ctx context.Context) error {
	served := map[string]time.Time{}
	for ctx.Err() == nil {
		t.jobsMu.Lock()
		waiting := slices.DeleteFunc(slices.Clone(t.jobs), func(j *tenantJob) bool { return j.Ended })
		t.jobsMu.Unlock()
		if len(waiting) == 0 {
			select {
			case <-t.wake:
			case <-ctx.Done():
			}
			continue
		}
		j := slices.MinFunc(waiting, func(a, b *tenantJob) int {
			return served[a.call.AccountID].Compare(served[b.call.AccountID])
		})
		result, err := t.restoreFor(cloud.WithCall(ctx, j.call), j)
		served[j.call.AccountID] = time.Now()
		t.jobsMu.Lock()
		j.Ended, j.Result = true, result
		if f, failed := errors.AsType[*cloud.Fault](forTenant(err)); failed {
			j.Failure = f.Msg
		}
		t.jobsMu.Unlock()
		t.revision.Add(1)
	}
	return nil
}

// restoreFor begins with a dry run, so that a refusal costs no copy of the data.
func (t *Tenants) restoreFor(ctx context.Context, j *tenantJob) (result string, err error) {
	o, in := backup.RestoreOptions{Volume: j.ID}, admin.ItemRestore{Tenant: j.call.AccountID}
	if cloud.ResourceType(j.ID) == "instance" {
		o = backup.RestoreOptions{Item: item.Name{Noun: ec2.InstanceItem.Noun, ID: j.ID}}
		in.Noun, in.ID = o.Item.Noun, o.Item.ID
	}
	var out admin.Outcome
	for _, dryRun := range []bool{true, false} {
		o.DryRun, in.DryRun = dryRun, dryRun
		err = backup.ExtractItem(ctx, t.Dir, j.path, o, func(tmp, snapshot string) (err error) {
			in.Dir, in.Snapshot = filepath.Base(tmp), snapshot
			out, err = t.Restore(ctx, in)
			return err
		})
		if err != nil {
			return "", err
		}
	}
	return cmp.Or(in.ID, out.Lines[len(out.Lines)-1]), nil // the last line has a new volume's ID
}
