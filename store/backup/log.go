package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"eucad/store"
	"eucad/store/backup/redo"
	"eucad/store/base/clock"
	"eucad/store/module/deletion"
	"eucad/store/sql/capture"
)

const (
	cutEvery  = time.Second     // at most, while there are changes
	shipEvery = 3 * time.Second // likewise; each is a request to S3
	shipTime  = 10 * time.Minute
	lastShip  = time.Second // that a stop waits for the target

	lagLimit = time.Minute // beyond which eucad doctor fails
)

// LogOptions describe a front end to its Logger.
type LogOptions struct {
	Dir    string
	Target string // of the scheduled backups, or ""
	Store  *store.DB
	Index  redo.Source

	// BackUp writes a backup of the records to Dir.
	BackUp func(context.Context) (path string, err error)
}

// A Logger keeps the continuous log of a front end, in Dir and in the target. Calls never wait for it.
type Logger struct {
	LogOptions
	local, target *logPlace // the second is nil without a Target

	key     []byte
	writers [2]*redo.Writer // by the order of logNames; nil before the first cut
}

// logNames has the store first. It is shipped first and cut last, so it has the key of every logged object.
var logNames = [2]string{storeLog, indexLog}

// ends are the durable ends of the two logs.
type ends [2]capture.Checkpoint

// NewLogger returns nil unless both databases record their changes.
func NewLogger(o LogOptions) *Logger {
	if o.Store.Recorder() == nil || o.Index.Recorder() == nil {
		return nil
	}
	l := &Logger{LogOptions: o}
	if l.local = newLogPlace(l, filepath.Join(o.Dir, Dir)); o.Target != "" {
		l.target = newLogPlace(l, o.Target)
	}
	return l
}

func (l *Logger) sources() [2]redo.Source { return [2]redo.Source{l.Store, l.Index} }

// Start runs the Logger until stop is called, which logs the last changes. The end of ctx stops only its backups.
func (l *Logger) Start(ctx context.Context) (stop func()) {
	if l == nil {
		return func() {}
	}
	running, end := context.WithCancel(context.WithoutCancel(ctx))
	upkeep, endUpkeep := context.WithCancel(ctx)
	shipping, endShipping := context.WithCancel(context.WithoutCancel(ctx))
	cuts, shipped := make(chan ends, 1), make(chan struct{})
	var local, remote sync.WaitGroup
	local.Go(func() { l.write(running, cuts) })
	local.Go(func() { l.local.keep(upkeep) })
	if l.target != nil {
		remote.Go(func() { l.ship(shipping, running, cuts) })
		remote.Go(func() { l.target.keep(upkeep) })
	}
	go func() { remote.Wait(); close(shipped) }()
	return func() {
		defer endShipping()
		endUpkeep()
		end()
		local.Wait()
		select {
		case <-shipped:
		case <-time.After(lastShip): // a hung mount cannot be interrupted; the next start ships the rest
		}
	}
}

// write cuts the logs until ctx ends, and leaves their newest ends in cuts.
func (l *Logger) write(ctx context.Context, cuts chan ends) {
	defer close(cuts)
	look := time.NewTicker(redo.Heartbeat / 4)
	defer look.Stop()
	var sent ends
	for last := false; !last; {
		last = ctx.Err() != nil
		began := time.Now()
		oldest := began.Add(-l.unread())
		l.local.fallBehind(oldest)
		for _, source := range l.sources() {
			source.Recorder().MarkRead()
		}
		at, err := l.cut(context.WithoutCancel(ctx))
		if err == nil && at != sent && l.target != nil {
			l.target.expect(at, oldest)
			select {
			case <-cuts:
			default:
			}
			cuts <- at
			sent = at
		}
		l.local.reach(at, err)
		l.report()
		if clock.Sleep(ctx, clock.System, cutEvery-time.Since(began)) && err == nil {
			select {
			case <-l.Store.Recorder().Changed():
			case <-l.Index.Recorder().Changed():
			case <-look.C:
			case <-ctx.Done():
			}
		}
	}
	for _, w := range l.writers {
		if w != nil {
			w.Close()
		}
	}
}

func (l *Logger) cut(ctx context.Context) (at ends, err error) {
	if l.writers[0] == nil {
		if err := l.open(ctx); err != nil {
			return at, err
		}
	}
	for n := len(l.writers) - 1; n >= 0; n-- {
		err = errors.Join(err, l.writers[n].Cut(ctx, time.Now()))
		at[n] = l.writers[n].End()
	}
	return at, err
}

func (l *Logger) open(ctx context.Context) error {
	local, key, err := prepare(l.Dir)
	if err != nil {
		return err
	}
	if l.key, err = os.ReadFile(filepath.Join(l.Dir, StoreFile+store.KeySuffix)); err != nil {
		return err
	}
	var epoch uint64
	if err := l.Store.Write(ctx, func(tx store.Tx) (err error) { epoch, err = tx.Epoch(ctx); return err }); err != nil {
		return err
	}
	if l.local.repo, err = openRepository(local, key); err != nil {
		return err
	}
	for n, source := range l.sources() {
		l.writers[n] = l.log(n).NewWriter(source, filepath.Join(local, l.local.repo.log.folder), epoch)
	}
	return nil
}

func (l *Logger) log(n int) redo.Log { return redo.Log{Database: logNames[n], Key: l.key} }

// ship copies the logs to the target until cuts is closed. It hurries once running has ended.
func (l *Logger) ship(ctx, running context.Context, cuts <-chan ends) {
	var shippers [2]*redo.Shipper
	at, more := <-cuts
	for more {
		began := time.Now()
		err := l.shipOnce(ctx, &shippers, at)
		l.target.reach(at, err)
		if clock.Sleep(running, clock.System, shipEvery-time.Since(began)) && err != nil && len(cuts) == 0 {
			continue
		}
		at, more = <-cuts
	}
}

func (l *Logger) shipOnce(ctx context.Context, shippers *[2]*redo.Shipper, at ends) (err error) {
	ctx, cancel := context.WithTimeout(ctx, shipTime)
	defer cancel()
	if gate, err := l.gate(ctx); err != nil || gate.Rehearsal {
		return cmp.Or(err, errRehearsal)
	}
	if _, err := os.Stat(l.Target); err != nil && !strings.HasPrefix(l.Target, scheme) {
		return fmt.Errorf("%w; mount or create the directory", err)
	}
	if shippers[0] == nil {
		local := l.local.repo
		if l.target.repo, err = openRepository(l.Target, local.key); err != nil {
			return err
		}
		for n, name := range logNames {
			shippers[n] = &redo.Shipper{Database: name, Dir: filepath.Join(local.place, local.log.folder), Local: local.log,
				Target: l.target.repo.log}
		}
	}
	if !shippers[0].InStep(at[0]) { // an empty mount point must not get the log
		if err := l.target.repo.requireBackups(ctx); err != nil {
			return errors.New("it has no backup; wait for the scheduled one, or mount its disk")
		}
	}
	for n, s := range shippers {
		if err := s.Ship(ctx, at[n]); err != nil {
			return err
		}
	}
	return nil
}

// errRehearsal needs no report: the schedule of full backups has one.
var errRehearsal = errors.New("a rehearsal does not write to the target")

func (l *Logger) gate(ctx context.Context) (gate deletion.State, _ error) {
	err := l.Store.Read(ctx, func(rx store.Rx) (err error) {
		gate, err = deletion.Load(ctx, rx)
		return err
	})
	return gate, err
}

// NoteNewCA has both places get a backup with the CA files as they are now.
func (l *Logger) NoteNewCA() {
	if l == nil {
		return
	}
	l.local.wakeUp()
	if l.target != nil {
		l.target.wakeUp()
	}
}

// Lags returns how far a restore from each place would go back. The keys are "local" and "target".
func (l *Logger) Lags() map[string]time.Duration {
	if l == nil {
		return nil
	}
	unwritten := max(l.unread(), l.local.unwritten()) // in the order in which a change passes them
	local, _ := l.local.lag()
	lags := map[string]time.Duration{"local": max(unwritten, local)}
	if l.target != nil {
		target, _ := l.target.lag()
		lags["target"] = max(unwritten, target)
	}
	return lags
}

// unread returns the age of the oldest change that no cut has begun to read.
func (l *Logger) unread() time.Duration {
	return max(elapsed(l.Store.Recorder().Unread()), elapsed(l.Index.Recorder().Unread()))
}

func (l *Logger) report() {
	for _, p := range []*logPlace{l.local, l.target} {
		if p == nil {
			continue
		}
		var problem error
		if lag, why := p.lag(); lag > lagLimit && !errors.Is(why, errRehearsal) {
			problem = fmt.Errorf("it is %v behind: %w", lag.Round(time.Second), cmp.Or(why, errors.New("writing is slow")))
		}
		l.Store.Troubles().Note("the continuous log in "+p.name, problem, "fix the cause; the log catches up by itself")
	}
	for n, w := range l.writers {
		if w != nil && w.Damaged > 0 {
			l.Store.Troubles().Set("the continuous log "+logNames[n],
				fmt.Errorf("it lacks %d changes, because their pages are damaged", w.Damaged), store.FixDamage)
		}
	}
}
