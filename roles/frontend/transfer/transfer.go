// Package transfer makes snapshots and images of objects in S3, and objects of images.
//
// A transfer is a row. What a process leaves that dies, the next one begins anew: nothing
// of it is there before it is whole.
package transfer

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"sync"
	"time"

	"eucad/roles/loop"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/object"
)

const (
	routine   = time.Minute // between tries of what failed by the cloud's fault
	tryFor    = time.Hour
	stepEvery = 5 // percent, that are worth a line
)

// A Progress is told how much of a step is done, in bytes. Steps are those that spans has.
type Progress func(step string, done, total int64)

// spans are the steps of a transfer, each with the percentages at which it begins and ends.
var spans = map[string][2]int64{"reading": {0, 50}, "converting": {50, 90}, "hashing": {90, 100}, "writing": {90, 100}}

// A Content is what was made of an object.
type Content = cloud.Imported

// Options are what a Mover works with. A Fault of theirs ends the transfer: it is its owner's.
// ServiceUnavailable is retried, because the database and the S3 backend fail over.
type Options struct {
	// Open returns an object that the account may read, and its size.
	Open func(ctx context.Context, account, bucket, key string) (io.ReadCloser, int64, error)

	// Import keeps the disks that r has; see admin.Importer for the kinds.
	Import func(ctx context.Context, r io.Reader, size int64, kind string, say Progress) (Content, error)

	// Export puts the disk that a snapshot has, named by its content, into a bucket of the
	// account's. With a key it is encrypted by that.
	Export func(ctx context.Context, t cloud.Transfer, content string, key []byte, say Progress) error
}

// A Mover does the transfers of a store.
type Mover struct {
	db   *store.DB
	opt  Options
	pass *loop.Loop

	// Of the pass: it last found no active transfer, when transfers and accounts had this revision.
	idle bool
	rev  uint64

	mu      sync.Mutex
	busy    map[string]context.CancelFunc // by id
	running sync.WaitGroup
}

// New returns a Mover that does nothing before Run.
func New(db *store.DB, o Options) *Mover {
	m := &Mover{db: db, opt: o, busy: map[string]context.CancelFunc{}}
	m.pass = loop.New(db.Clock(), db.Troubles(), "transfers", routine, m.look)
	return m
}

// Run does what there is to do until ctx ends.
func (m *Mover) Run(ctx context.Context) error {
	defer m.running.Wait()
	return m.pass.RunOn(ctx, m.db.Changed)
}

// look begins those that are to be done, one of each account at a time, and ends those that
// were cancelled. Those of a suspended account stop too, and restart when it is resumed.
func (m *Mover) look(ctx context.Context) error {
	rev := m.db.RevOf(ec2.Transfers.Kind) + m.db.RevOf(store.Accounts.Kind)
	if m.idle && rev == m.rev { // a pass follows every commit, and few commits are about transfers
		return nil
	}
	var all []cloud.Transfer
	err := m.db.Read(ctx, func(rx store.Rx) (err error) {
		active, err := ec2.TransfersActive(ctx, rx)
		for _, t := range active {
			if err := rx.CheckAccountActive(ctx, t.AccountID); err == nil {
				all = append(all, t)
			} else if cloud.FaultCode(err) == "" && !store.Damaged(err) {
				return err
			}
		}
		return err
	})
	if err != nil {
		return err
	}
	m.idle, m.rev = len(all) == 0, rev
	m.mu.Lock()
	defer m.mu.Unlock()
	active, served := map[string]bool{}, map[string]bool{}
	for _, t := range all {
		active[t.ID] = true
		served[t.AccountID] = served[t.AccountID] || m.busy[t.ID] != nil
	}
	for id, cancel := range m.busy {
		if !active[id] {
			cancel()
		}
	}
	for _, t := range all {
		if served[t.AccountID] {
			continue
		}
		served[t.AccountID] = true
		m.begin(ctx, t)
	}
	return nil
}

// begin does a transfer beside the others. m.mu is held.
func (m *Mover) begin(ctx context.Context, t cloud.Transfer) {
	ctx, cancel := context.WithCancel(ctx)
	m.busy[t.ID] = cancel
	m.running.Go(func() {
		defer cancel()
		name := "the transfer " + t.ID
		err := m.do(ctx, t)
		if err != nil && ctx.Err() == nil {
			m.db.Troubles().Set(name, err, "")
			loop.Pause(ctx, m.db.Clock(), routine)
		}
		if err == nil || ctx.Err() != nil {
			m.db.Troubles().Clear(name)
		}
		m.mu.Lock()
		delete(m.busy, t.ID)
		m.mu.Unlock()
		m.pass.Wake()
	})
}

// do does a transfer. An error is one of the cloud's: it is tried again.
func (m *Mover) do(ctx context.Context, t cloud.Transfer) error {
	var began time.Time
	err := m.change(ctx, t.ID, func(tx store.Tx, t *cloud.Transfer) error {
		if t.Began.IsZero() {
			t.Began = tx.Now()
		}
		began = t.Began
		return nil
	})
	if err != nil {
		return err
	}
	if t.Is(cloud.ExportImage) {
		err = m.export(ctx, t)
	} else {
		err = m.importObjects(ctx, t)
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	why := ""
	if f, ok := errors.AsType[*cloud.Fault](err); ok && f.Code != object.Unavailable && !store.Unusable(err) {
		why = "ClientError: " + f.Msg
	} else if m.db.Now().Sub(began) > tryFor {
		why = "ServerError: an internal error occurred; see the front end's log."
		slog.Error("giving up on an import or export task", "transfer", t.ID, "err", err)
	} else {
		return err
	}
	return m.change(ctx, t.ID, func(tx store.Tx, t *cloud.Transfer) error {
		return ec2.EndTransfer(ctx, tx, t, cloud.TransferDeleted, why)
	})
}

// change changes the row of a transfer, if that is still active.
func (m *Mover) change(ctx context.Context, id string, f func(store.Tx, *cloud.Transfer) error) error {
	return m.db.Write(ctx, func(tx store.Tx) error {
		t, ok, err := ec2.Transfers.Find(ctx, tx, id)
		if err != nil || !ok || t.State != cloud.TransferActive {
			return err
		}
		if err := f(tx, &t); err != nil {
			return err
		}
		return ec2.Transfers.Put(ctx, tx, t)
	})
}

// progress returns what writes how far a transfer is, while it works on the nth of its objects.
func (m *Mover) progress(ctx context.Context, id string, n, objects int) Progress {
	last := int64(-stepEvery)
	return func(step string, done, total int64) {
		span := spans[step]
		now := span[0]
		if total > 0 {
			now += (span[1] - span[0]) * min(done, total) / total
		}
		now = (100*int64(n) + now) / int64(objects)
		if now < last+stepEvery {
			return
		}
		last = now
		err := m.change(ctx, id, func(_ store.Tx, t *cloud.Transfer) error {
			t.Percent, t.Message = min(now, 99), step
			return nil
		})
		if err != nil && ctx.Err() == nil {
			slog.Warn("cannot record the progress of an import or export task", "transfer", id, "err", err)
		}
	}
}

// export makes an object of the root disk of an image.
func (m *Mover) export(ctx context.Context, t cloud.Transfer) error {
	var content, notice string
	var key []byte
	err := m.db.Read(ctx, func(rx store.Rx) error {
		image, err := ec2.Images.Get(ctx, rx, t.AccountID, t.ImageID)
		if err != nil {
			return err
		}
		notice = exportNotice(&image)
		content, key, err = ec2.RootContent(ctx, rx, t.AccountID, t.ImageID)
		return err
	})
	if err == nil {
		err = m.opt.Export(ctx, t, content, key, m.progress(ctx, t.ID, 0, 1))
	}
	if err != nil {
		return err
	}
	return m.change(ctx, t.ID, func(tx store.Tx, t *cloud.Transfer) error {
		return ec2.EndTransfer(ctx, tx, t, cloud.TransferCompleted, notice)
	})
}

// exportNotice names the disks of an image that its export omits.
func exportNotice(m *cloud.Image) string {
	var devices []string
	for _, im := range m.Mappings {
		if im.Device != m.RootDevice && im.SnapshotID != "" {
			devices = append(devices, im.Device)
		}
	}
	if devices == nil {
		return ""
	}
	return "Only the root volume was exported, not " + strings.Join(devices, ", ") +
		". To export another snapshot, register it as the root of an image."
}
