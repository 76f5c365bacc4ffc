package slurm

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"eucad/roles/node/lend"
)

// Script is what slurm.conf names as Prolog and Epilog. Sites keep a copy, so that it outlives eucad's package.
//
//go:embed hook.sh
var Script string

// Placeholder is the batch script of a placeholder.
//
//go:embed placeholder.sh
var Placeholder string

// A Hook is a job's prolog or epilog on one node. An error drains the node, so it fails only if the node is unfit for
// jobs.
type Hook struct {
	Gate   *lend.Gate
	Slurm  Client
	Getenv func(name string) string // what slurmd has set; users cannot
}

var errNoJob = errors.New("SLURM_JOB_ID is not set: only slurmd runs this command; see eucad print slurm-hook")

// Prolog leaves the node empty, and opens it if the job is a placeholder.
func (h Hook) Prolog(ctx context.Context) error {
	id := h.Getenv("SLURM_JOB_ID")
	if id == "" {
		return errNoJob
	}
	if err := h.reclaim(ctx); err != nil {
		return err
	}
	if h.Getenv("SLURM_JOB_UID") != "0" || h.Getenv("SLURM_JOB_PARTITION") != partition {
		return nil
	}
	refusal := h.open(ctx, id)
	if refusal != nil {
		refusal = fmt.Errorf("job %s did not open this node: %w", id, refusal)
	}
	if err := errors.Join(refusal, h.Gate.SetRefusal(refusal)); err != nil {
		slog.Warn("cannot lend this node", "err", err)
	}
	return nil
}

// open asks the controller, because a prolog is not told the job's name or its neighbours, and by Slurm 22.05 not its
// end either.
func (h Hook) open(ctx context.Context, id string) error {
	here := "--nodelist=" + h.Getenv("SLURMD_NODENAME")
	ours, err := h.Slurm.placeholders(ctx, here)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(ours, func(j job) bool { return j.id == id })
	if at < 0 { // root may run other jobs in the partition, and this one may have been preempted already
		return nil
	}
	if err := h.checkAlone(ctx, here, id); err != nil {
		return err
	}
	if err := h.Gate.Grant(ctx, id, ours[at].end); err != nil {
		return err
	}
	if err := h.checkAlone(ctx, here, id); err != nil { // the prolog of a job that came meanwhile saw no grant
		return errors.Join(err, h.reclaim(ctx))
	}
	return nil
}

func (h Hook) checkAlone(ctx context.Context, here, id string) error {
	all, err := h.Slurm.jobs(ctx, here)
	for _, j := range all {
		if j.id != id && j.state != "PENDING" {
			return fmt.Errorf("it shares the node with job %s; the partition needs OverSubscribe=EXCLUSIVE", j.id)
		}
	}
	return err
}

// Epilog reclaims the node, unless another job holds it.
func (h Hook) Epilog(ctx context.Context) error { return h.release(ctx, h.Gate.Reclaim) }

// Evict is what a preempted placeholder runs. It leaves the devices to the Epilog, because a job may be denied them.
func (h Hook) Evict(ctx context.Context) error { return h.release(ctx, h.Gate.Evict) }

func (h Hook) release(ctx context.Context, empty func(context.Context) ([]string, error)) error {
	id := h.Getenv("SLURM_JOB_ID")
	if id == "" {
		return errNoJob
	}
	if holder := h.Gate.Job(); holder != "" && holder != id {
		return nil
	}
	return logKilled(empty(ctx))
}

func (h Hook) reclaim(ctx context.Context) error { return logKilled(h.Gate.Reclaim(ctx)) }

func logKilled(killed []string, err error) error {
	for _, id := range killed {
		slog.Warn("killed a guest that eucad did not evict", "instance", id)
	}
	return err
}
