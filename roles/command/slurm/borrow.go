package slurm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"eucad/api/admin"
	"eucad/roles/node/lend"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

const (
	borrowEvery = 10 * time.Second
	settleTime  = 45 * time.Second // for waiting requests to find a new node; fleets retry every 30 s
	openTime    = 3 * time.Minute  // for a node to open, also after a restart of its eucad
	excludeTime = time.Hour        // for which a node that did not open gets no placeholder

	// Slurm can plan a reservation only after a placeholder's time limit. It shortens a new one that would overlap.
	timeLimit, leastTime = "--time=7-0", "--time-min=1:00:00"
)

// A Borrower keeps as many placeholders as Spot instances need. Slurm's queue is its only lasting state.
type Borrower struct {
	Min, Max int
	Idle     time.Duration // after which an empty node is returned
	Options  []string      // for sbatch
	Slurm    Client
	Cloud    func(context.Context) (admin.Borrowing, error)

	known    map[string]placeholder // by job ID
	excluded map[string]time.Time   // until when, by Slurm's name of the node
}

// A phase is the state of a placeholder, in the order in which surplus ones are cancelled.
type phase int

const (
	queued   phase = iota
	unusable       // it runs, but its node takes no instances
	empty
	ending // its node has instances, but takes no more
	busy
	leaving // Slurm has preempted it, and it evicts the guests
)

type placeholder struct {
	job
	phase  phase
	since  time.Time // when it entered the phase
	open   bool      // its node says that it holds it
	logged string    // the last reason that was logged
}

// Run works until ctx ends, and leaves the placeholders to its successor. It fails only if its first pass does.
func (b *Borrower) Run(ctx context.Context) error {
	if err := b.pass(ctx); err != nil {
		return err
	}
	for last := ""; clock.Sleep(ctx, clock.System, borrowEvery); {
		err := b.pass(ctx)
		if err != nil && err.Error() != last && ctx.Err() == nil {
			slog.Error("cannot adjust the placeholders; retrying", "err", err)
		}
		last = fmt.Sprint(err)
	}
	return nil
}

func (b *Borrower) pass(ctx context.Context) error {
	jobs, err := b.Slurm.placeholders(ctx)
	if err != nil {
		return err
	}
	recalled, unread := b.Slurm.recalledNodes(ctx)
	jobs, uncancelled := b.recall(ctx, jobs, recalled)
	return errors.Join(unread, uncancelled, b.Slurm.requireGraceTime(ctx), b.adjust(ctx, jobs))
}

// recall cancels the placeholders of nodes that Slurm wants back, and returns the others.
func (b *Borrower) recall(ctx context.Context, jobs []job, states map[string]string) (kept []job, err error) {
	for _, j := range jobs {
		if state := states[j.node]; state != "" && !j.preempted {
			failed := b.cancel(ctx, j, "Slurm shows its node as "+state)
			if err = errors.Join(err, failed); failed == nil {
				continue
			}
		}
		kept = append(kept, j)
	}
	return kept, err
}

func (b *Borrower) cancel(ctx context.Context, j job, reason string) error {
	_, err := b.Slurm(ctx, "scancel", j.id)
	if err == nil {
		slog.Info("cancelled a placeholder", "job", j.id, "node", j.node, "reason", reason)
	}
	return err
}

func (b *Borrower) adjust(ctx context.Context, jobs []job) error {
	limited, cancel := context.WithTimeout(ctx, commandTime)
	defer cancel()
	state, err := b.Cloud(limited)
	if err != nil {
		b.known = nil // nodes may be in use meanwhile, and need time to report afterwards
		return err
	}
	kept, err := b.shrink(ctx, b.observe(jobs, state.Nodes), state.Wanted)
	for range b.missing(kept, state.Wanted) {
		if failed := b.submit(ctx, state.Waiting); failed != nil {
			return errors.Join(err, failed)
		}
	}
	return err
}

// observe returns the placeholders in the order of their phases.
func (b *Borrower) observe(jobs []job, nodes []admin.Node) (all []placeholder) {
	phases, open := map[string]phase{}, map[string]bool{}
	for _, n := range nodes { // a job that was submitted by hand may have several
		phases[n.Lending.Job] = max(phases[n.Lending.Job], phaseOf(n))
		open[n.Lending.Job] = open[n.Lending.Job] || !n.Lost
	}
	known := map[string]placeholder{}
	for _, j := range jobs {
		p := placeholder{job: j, phase: max(phases[j.id], unusable), since: time.Now(), open: open[j.id]}
		switch {
		case j.state == "PENDING" || j.state == "CONFIGURING":
			p.phase = queued
		case j.preempted:
			p.phase = leaving
		}
		if was, ok := b.known[j.id]; ok && was.phase == p.phase {
			p.since, p.logged = was.since, was.logged
		}
		if p.phase == queued && p.reason != p.logged && time.Since(p.since) >= settleTime {
			slog.Info("a placeholder is pending", "job", p.id, "reason", p.reason)
			p.logged = p.reason
		}
		known[j.id], all = p, append(all, p)
	}
	b.known = known
	slices.SortStableFunc(all, func(p, q placeholder) int {
		return cmp.Or(cmp.Compare(p.phase, q.phase), p.since.Compare(q.since))
	})
	return all
}

func phaseOf(n admin.Node) phase {
	switch open := !n.Lost && !n.Cordoned && n.Lending.State == string(cloud.LendingOpen); {
	case open && n.Instances > 0:
		return busy
	case open:
		return empty
	case n.Instances > 0:
		return ending
	}
	return unusable
}

// lasting counts the placeholders that need no successor yet.
func lasting(all []placeholder) (n int) {
	for _, p := range all {
		if p.phase != ending && p.phase != leaving {
			n++
		}
	}
	return n
}

// shrink cancels the placeholders that are not needed, and returns the others.
func (b *Borrower) shrink(ctx context.Context, all []placeholder, wanted int) (kept []placeholder, err error) {
	total, spare := len(all), lasting(all)-b.Min
	for _, p := range all {
		var reason string
		switch {
		case p.phase == leaving && p.open && time.Since(p.since) >= borrowEvery:
			reason = "it is preempted, but has not closed its node"
		case p.phase != leaving && total > b.Max:
			reason = "there are more than --max"
		case p.phase == unusable && !p.end.IsZero() && time.Until(p.end) <= lend.WarnTime:
			reason = "its node is empty, and its time limit is near"
		case p.phase == unusable && time.Since(p.since) >= openTime:
			reason = "its node takes no instances; see eucad node list, and run eucad doctor there"
			b.exclude(p.node)
		case spare > 0 && p.phase == queued && wanted == 0:
			reason = "nothing waits for capacity"
		case spare > 0 && p.phase == empty && time.Since(p.since) >= b.Idle:
			reason = "its node is empty"
		default:
			kept = append(kept, p)
			continue
		}
		total, spare = total-1, spare-1
		if failed := b.cancel(ctx, p.job, reason); failed != nil {
			kept, err = append(kept, p), errors.Join(err, failed)
		}
	}
	return kept, err
}

func (b *Borrower) exclude(node string) {
	if b.excluded == nil {
		b.excluded = map[string]time.Time{}
	}
	b.excluded[node] = time.Now().Add(excludeTime)
}

// missing returns how many placeholders to submit.
func (b *Borrower) missing(all []placeholder, wanted int) int {
	for _, p := range all {
		if p.phase == queued || p.phase <= empty && time.Since(p.since) < settleTime {
			wanted-- // its capacity is on the way
		}
	}
	return min(max(wanted, b.Min-lasting(all)), b.Max-len(all))
}

func isTimeOption(arg string) bool {
	return strings.HasPrefix(arg, "--time") || strings.HasPrefix(arg, "-t")
}

func (b *Borrower) submit(ctx context.Context, waiting int) error {
	args := []string{timeLimit}
	if !slices.ContainsFunc(b.Options, isTimeOption) { // a shorter limit would conflict with it
		args = append(args, leastTime)
	}
	maps.DeleteFunc(b.excluded, func(_ string, until time.Time) bool { return time.Now().After(until) })
	if len(b.excluded) > 0 {
		args = append(args, "--exclude="+strings.Join(slices.Sorted(maps.Keys(b.excluded)), ","))
	}
	// The last options win. A requeued job would wait two minutes, or be held for ever after a failed prolog.
	args = append(append(args, b.Options...), "--partition="+partition, "--job-name="+jobName, "--nodes=1",
		"--exclusive", "--no-requeue", "--chdir=/", "--output=/dev/null", "--parsable", "--wrap="+Placeholder)
	id, err := b.Slurm(ctx, "sbatch", args...)
	if err == nil {
		slog.Info("submitted a placeholder", "job", strings.TrimSpace(id), "waiting", waiting)
	}
	return err
}
