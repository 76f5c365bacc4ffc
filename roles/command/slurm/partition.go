package slurm

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"eucad/roles/node/lend"
)

// graceTime is the least GraceTime of the placeholders' partition, in seconds. Slurm keeps a job's claim on a node
// during that time. It waits for an epilog only for about 40 s, and then preempts another placeholder.
const graceTime = int((lend.ReclaimTime + 10*time.Second) / time.Second)

// requireGraceTime gives the partition its GraceTime if slurm.conf does not. Slurm forgets it at a restart.
func (c Client) requireGraceTime(ctx context.Context) error {
	out, err := c(ctx, "scontrol", "--all", "--oneliner", "show", "partition", partition)
	if err != nil || parseSettings(strings.Fields(out)).number("GraceTime") >= graceTime {
		return err
	}
	setting := fmt.Sprint("GraceTime=", graceTime)
	if _, err = c(ctx, "scontrol", "update", "PartitionName="+partition, setting); err == nil {
		slog.Info("gave the partition time to evict guests; add this to slurm.conf", "partition", partition,
			"setting", setting)
	}
	return err
}

// recalledNodes returns the states of the nodes whose jobs Slurm waits for, by name. Nothing preempts those jobs.
func (c Client) recalledNodes(ctx context.Context) (map[string]string, error) {
	out, err := c(ctx, "sinfo", "--noheader", "--Node", "--partition="+partition, "--format=%N %T")
	states := map[string]string{}
	for line := range strings.Lines(out) {
		name, state, _ := strings.Cut(strings.TrimSpace(line), " ")
		// The suffixes stand for maintenance, a reboot and a power-down; see sinfo(1).
		if strings.ContainsAny(state, "$@!") || strings.HasPrefix(state, "drain") || strings.HasPrefix(state, "fail") ||
			strings.HasPrefix(state, "maint") {
			states[name] = state
		}
	}
	return states, err
}
