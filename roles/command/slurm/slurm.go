// Package slurm borrows idle nodes from Slurm, which stays their owner.
//
// A placeholder is a job of root's that holds a whole node in a partition that all other jobs preempt. A Borrower
// submits and cancels placeholders. Their Prolog opens the node's lend.Gate. A preempted one has the guests evicted
// during its GraceTime, and its Epilog completes the reclaim. Any other job's Prolog reclaims the node too, in case
// that Epilog never ran.
package slurm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	partition = "eucad"
	jobName   = "eucad-placeholder"

	commandTime = 30 * time.Second
)

// Partition and BorrowEvery are what eucad replay must know to model a Borrower.
const Partition, BorrowEvery = partition, borrowEvery

// A Client runs one of Slurm's commands, and returns its output.
type Client func(ctx context.Context, command string, args ...string) (string, error)

// Exec is the Client of this host.
func Exec(ctx context.Context, command string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, commandTime)
	defer cancel()
	cmd := exec.CommandContext(ctx, command, args...)
	// Other variables would change the commands' options, and sbatch would copy secrets into the job.
	cmd.Env = append(slices.DeleteFunc(os.Environ(), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return !slices.Contains([]string{"PATH", "HOME", "LD_LIBRARY_PATH", "SLURM_CONF", "SLURM_CONF_SERVER"}, name)
	}), "SLURM_TIME_FORMAT=%s")
	var stderr bytes.Buffer
	cmd.Stderr, cmd.WaitDelay = &stderr, time.Second
	out, err := cmd.Output()
	if _, exited := errors.AsType[*exec.ExitError](err); exited {
		err = fmt.Errorf("%s: %w: %s", command, err, bytes.TrimSpace(append(stderr.Bytes(), out...)))
	}
	return string(out), err
}

type job struct {
	id, state, node string
	end             time.Time // zero without a time limit
	preempted       bool      // it is in its GraceTime
	reason          string    // why it is pending
}

// placeholders lists those that wait or run.
func (c Client) placeholders(ctx context.Context, filters ...string) ([]job, error) {
	return c.jobs(ctx, append(filters, "--user=root", "--partition="+partition, "--name="+jobName,
		"--states=PENDING,CONFIGURING,RUNNING,SUSPENDED")...)
}

// jobs asks for no field that a user can fill with text.
func (c Client) jobs(ctx context.Context, filters ...string) ([]job, error) {
	out, err := c(ctx, "squeue", append(filters, "--all", "--noheader",
		"--Format=JobID:|,State:|,NodeList:|,TimeLimit:|,EndTime:|,PreemptTime:|,Reason:")...)
	if err != nil {
		return nil, err
	}
	return parseJobs(out)
}

func parseJobs(text string) (all []job, err error) {
	for line := range strings.Lines(text) {
		f := strings.SplitN(strings.TrimSpace(line), "|", 7)
		if _, err := strconv.ParseUint(f[0], 10, 64); err != nil || len(f) != 7 {
			return nil, fmt.Errorf("unexpected output of squeue: %.200q", line)
		}
		j := job{id: f[0], state: f[1], node: f[2], reason: f[6]}
		preempted, _ := strconv.ParseInt(f[5], 10, 64)
		j.preempted = preempted > 0
		if end, err := strconv.ParseInt(f[4], 10, 64); err == nil && f[3] != "UNLIMITED" {
			j.end = time.Unix(end, 0)
		}
		all = append(all, j)
	}
	return all, nil
}
