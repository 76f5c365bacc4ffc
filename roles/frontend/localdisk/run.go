package localdisk

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"eucad/roles/loop"
	"eucad/store"
	"eucad/store/base/backoff"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const (
	searchEvery = time.Hour       // an adopted guest can bring such volumes
	watchEvery  = 2 * time.Second // while there are any
	reportAfter = time.Minute     // earlier failures are usually of hosts that have yet to connect
)

// maxMisses is how often a start waits for a host that does not answer, which is for about two minutes.
const maxMisses = 60

// A job is a volume that remains to be migrated.
type job struct {
	err    error // of the last attempt
	delay  time.Duration
	due    time.Time
	misses int // failed attempts
}

// Run migrates each node-local volume once it is idle, until ctx ends.
func (m *Migrator) Run(ctx context.Context) error {
	jobs, searched := map[string]*job{}, time.Time{}
	return loop.Until(m.DB.Clock(), m.DB.Troubles(), "node-local volumes", searchEvery,
		func(ctx context.Context) (time.Time, error) {
			if now := m.DB.Now(); now.Sub(searched).Abs() >= searchEvery {
				if err := m.search(ctx, jobs); err != nil {
					return time.Time{}, err
				}
				searched = now
			}
			if err := m.pass(ctx, jobs); err != nil || len(jobs) == 0 {
				return time.Time{}, err
			}
			return m.DB.Now().Add(watchEvery), nil
		}).Run(ctx)
}

func (m *Migrator) search(ctx context.Context, jobs map[string]*job) error {
	return m.DB.Read(ctx, func(rx store.Rx) error {
		all, err := ec2.VolumesToMigrate(ctx, rx)
		for _, v := range all {
			jobs[v.ID] = cmp.Or(jobs[v.ID], &job{})
		}
		return err
	})
}

// pass migrates volumes until none is due.
func (m *Migrator) pass(ctx context.Context, jobs map[string]*job) error {
	defer m.report(jobs)
	for {
		v, err := m.next(ctx, jobs)
		if err != nil || v.ID == "" {
			return err
		}
		j := jobs[v.ID]
		if _, j.err = m.Migrate(ctx, v.ID, ""); j.err == nil {
			delete(jobs, v.ID)
			continue
		}
		if errors.Is(j.err, errRunning) || ctx.Err() != nil { // the operator is settling a conflict
			j.err = nil
			return ctx.Err()
		}
		slog.Warn("cannot migrate a node-local volume; will retry", "volume", v.ID, "err", j.err)
		j.delay = backoff.Next(j.delay, watchEvery, searchEvery)
		j.due = m.DB.Now().Add(j.delay)
		_, isConflict := errors.AsType[conflict](j.err)
		_, copyFailed := errors.AsType[copyError](j.err)
		if j.misses++; !isConflict && !copyFailed && j.misses < maxMisses {
			return nil // the next pass tries again for a start that waits
		}
		if err := m.resumeStart(ctx, v, j.err); err != nil {
			return err
		}
	}
}

// next returns a volume that can be migrated now, if there is one. Those that a start waits for come first.
func (m *Migrator) next(ctx context.Context, jobs map[string]*job) (next cloud.Volume, err error) {
	err = m.DB.Read(ctx, func(rx store.Rx) error {
		for _, id := range slices.Sorted(maps.Keys(jobs)) {
			v, _, err1 := ec2.Volumes.Find(ctx, rx, id)
			i, _, err2 := ec2.Instances.Find(ctx, rx, v.InstanceID)
			switch idle := v.InstanceID == "" || i.State == cloud.Stopped; {
			case err1 != nil || err2 != nil:
				return cmp.Or(err1, err2)
			case v.Node == "" || v.State == cloud.VolumeDeleting:
				delete(jobs, id)
			case v.NeedsMigration() && i.AwaitsVolumes():
				next = v
				return nil
			case (idle || !v.NeedsMigration()) && !rx.Now().Before(jobs[id].due):
				next = v
			}
		}
		return nil
	})
	return next, err
}

// resumeStart lets an instance start on the file of a volume that could not be migrated, unless that may be outdated.
func (m *Migrator) resumeStart(ctx context.Context, v cloud.Volume, cause error) error {
	if v.InstanceID == "" || !v.NeedsMigration() {
		return nil
	}
	var failure *cloud.StateReason
	if _, is := errors.AsType[conflict](cause); is {
		failure = &cloud.StateReason{Code: "Server.InternalError", Detail: cause.Error(), Message: "Server.InternalError: " +
			"The volume " + v.ID + " needs the cloud's operator, who finds the cause with eucad doctor."}
	}
	return m.DB.Write(ctx, func(tx store.Tx) error { return ec2.ResumeStart(ctx, tx, v.InstanceID, failure) })
}

func (m *Migrator) report(jobs map[string]*job) {
	failed := map[string]error{}
	for id, j := range jobs {
		if _, is := errors.AsType[conflict](j.err); is || j.err != nil && j.delay >= reportAfter {
			failed[id] = j.err
		}
	}
	m.DB.Troubles().Among("the migration of the node-local volume ", failed, "remove the cause; eucad then tries again")
}
