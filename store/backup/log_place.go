package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"syscall"
	"time"

	"eucad/store/backup/redo"
)

const (
	logRetention = 7 * 24 * time.Hour

	// logShare is the part of the state disk that each log may take, because small objects are in the index's log.
	logShare = 40
	logLeast = 32 << 20

	logLook = time.Minute

	// After work that has taken some time, a place rests so many times as long: a backup may fail at its very end.
	logRest = 9
)

// A logPlace is the local backup directory or the target. It makes sure that the log there continues a backup, prunes
// it, and knows its lag.
type logPlace struct {
	*Logger
	name string
	repo *repository // it is set before the first call of reach that succeeds
	wake chan struct{}

	baseTook time.Duration // the last backup

	mu       sync.Mutex
	at       ends      // that it has
	expected ends      // see expect
	latest   time.Time // likewise
	behind   time.Time // since when it lacks a change; zero if it has all
	failed   error     // why
	baseless time.Time // since when no backup is known that the log continues
	baseErr  error
	checked  [2]string // the files that the log ended with when one was
}

func newLogPlace(l *Logger, name string) *logPlace {
	return &logPlace{Logger: l, name: name, wake: make(chan struct{}, 1), baseless: time.Now()}
}

func (p *logPlace) fallBehind(since time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.behind = cmp.Or(p.behind, since)
}

// expect notes a cut that the target lacks, and the time of its oldest change.
func (p *logPlace) expect(at ends, oldest time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.expected, p.latest, p.behind = at, oldest, cmp.Or(p.behind, oldest)
}

// reach notes the result of writing the logs up to their ends.
func (p *logPlace) reach(at ends, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	recovered := p.failed != nil
	if p.failed = err; err != nil {
		return
	}
	if p.at, p.behind = at, p.latest; at == p.expected {
		p.behind = time.Time{}
	}
	if recovered { // meanwhile, the log may have begun again
		p.checked = [2]string{}
	}
	if p.checked != at.files() {
		p.wakeUp()
	}
}

func (p *logPlace) wakeUp() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

func (e ends) files() [2]string { return [2]string{e[0].File, e[1].File} }

func elapsed(t time.Time) time.Duration {
	if t.IsZero() {
		return 0
	}
	return time.Since(t)
}

func (p *logPlace) unwritten() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return elapsed(p.behind)
}

func (p *logPlace) lag() (_ time.Duration, why error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if why = cmp.Or(p.failed, p.baseErr); why == nil && !p.baseless.IsZero() {
		why = errors.New("the backup with which it begins is not finished")
	}
	return max(elapsed(p.behind), elapsed(p.baseless)), why
}

// A lineage is what a backup must share with the cloud to serve as the base of its log.
type lineage struct {
	cas       string
	rehearsal bool
}

// keep looks after the place until ctx ends.
func (p *logPlace) keep(ctx context.Context) {
	look := time.NewTicker(logLook)
	defer look.Stop()
	var rested, pruned time.Time
	var checkedFor lineage
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.wake:
		case <-look.C:
		}
		p.mu.Lock()
		at, due, failed := p.at, p.checked != p.at.files(), p.failed
		p.mu.Unlock()
		began := time.Now()
		if at == (ends{}) || began.Before(rested) {
			continue
		}
		gate, err := p.gate(ctx)
		if now := (lineage{digestCAs(p.Dir), gate.Rehearsal}); (due || now != checkedFor) && failed == nil {
			if err = p.ensureBase(ctx, at); err == nil {
				checkedFor = now
			}
		}
		if p == p.local || failed == nil && time.Since(pruned) > 24*time.Hour {
			pruneErr := p.prune(ctx)
			if pruned = began; ctx.Err() == nil {
				p.Store.Troubles().Note("pruning the continuous log in "+p.name, pruneErr, "")
			}
			err = cmp.Or(err, pruneErr)
		}
		if err != nil {
			rested = time.Now().Add(max(logRest*time.Since(began), shipEvery))
		}
	}
}

// ensureBase makes a backup unless the log continues the newest one.
func (p *logPlace) ensureBase(ctx context.Context, at ends) error {
	has, err := p.hasBase(ctx, at)
	if err == nil && !has {
		p.mu.Lock()
		p.baseless = cmp.Or(p.baseless, time.Now())
		p.mu.Unlock()
		err = p.addBase(ctx)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.baseErr = err; err == nil {
		p.baseless, p.checked = time.Time{}, at.files()
	}
	return err
}

func (p *logPlace) hasBase(ctx context.Context, at ends) (bool, error) {
	all, err := p.repo.bases(ctx)
	if err != nil || len(all) == 0 || all[0].CAs != digestCAs(p.Dir) {
		return false, err
	}
	for n, from := range []int64{all[0].Store, all[0].Index} {
		// No state of this database has such a position, so the backup is from before a rollback of its disk.
		if r := p.sources()[n].Recorder(); r.Last < from && from < r.First {
			return false, nil
		}
		files, err := p.log(n).Find(ctx, p.repo.log)
		if err != nil || !files.Continues(from, at[n]) {
			return false, err
		}
	}
	return true, nil
}

func (p *logPlace) addBase(ctx context.Context) error {
	began := time.Now()
	path, err := p.BackUp(ctx)
	if p.baseTook = time.Since(began); path == "" {
		return fmt.Errorf("make the backup with which it begins: %w", err)
	}
	if p == p.local {
		return nil
	}
	_, err = CopyTo(ctx, path, p.name)
	return err
}

// prune keeps the log for logRetention, and back to the newest backup, which in a target is the newest full one.
func (p *logPlace) prune(ctx context.Context) error {
	keep := redo.Retention{Bytes: math.MaxInt64}
	gate, err := p.gate(ctx)
	if !gate.Paused() {
		keep.Wanted = time.Now().Add(-logRetention)
	}
	if err == nil {
		err = p.limit(ctx, &keep)
	}
	tooLarge := false
	for _, name := range logNames {
		var left int64
		if err == nil {
			left, err = redo.Prune(ctx, p.repo.log, name, keep)
		}
		tooLarge = tooLarge || left > keep.Bytes
	}
	if err != nil || !tooLarge || time.Since(keep.Needed) < max(logLook, logRest*p.baseTook) {
		return err
	}
	return p.addBase(ctx) // the next prune then needs less of it
}

func (p *logPlace) limit(ctx context.Context, keep *redo.Retention) error {
	if p != p.local {
		all, _, err := p.repo.entries(ctx, "")
		isFull := func(e Entry) bool { return e.Kind == KindFull && !e.Rehearsal && !InFuture(e.Time, time.Now()) }
		if n := slices.IndexFunc(all, isFull); n >= 0 {
			keep.Needed = all[n].Time
		}
		return err
	}
	var disk syscall.Statfs_t
	if err := syscall.Statfs(p.name, &disk); err != nil {
		return err
	}
	keep.Bytes = max(int64(disk.Blocks)*int64(disk.Bsize)/logShare, logLeast)
	all, err := List(p.name)
	for _, path := range all {
		if made, _ := Made(path); !InFuture(made, time.Now()) {
			keep.Needed = made
			break
		}
	}
	return err
}
