package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/roles/command/slurm"
	"eucad/roles/replay"
	"eucad/roles/replay/borrow"
	"eucad/roles/replay/report"
	"eucad/roles/replay/trace"
	"eucad/store/base/hostlist"
)

// batchLogFlags returns --batch-log, and then the options that need it.
func batchLogFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "batch-log",
			Usage: "borrow the nodes that are idle in this `FILE` of jobs, from sacct or in the Standard Workload Format"},
		&cli.StringFlag{Name: "batch-nodes", DefaultText: "those that ran a job",
			Usage: "`HOSTLIST` of the nodes in sacct's output to borrow, such as n[01-16]"},
		&cli.StringFlag{Name: "batch-timezone", DefaultText: "UTC",
			Usage: "time `ZONE` of sacct's local times, such as Europe/Berlin"},
		&cli.DurationFlag{Name: "borrow-after", Value: slurm.BorrowEvery,
			Usage: "`TIME` from the end of a node's last job until its placeholder starts"},
		&cli.IntFlag{Name: "borrow-max", DefaultText: "all", Usage: "borrow at most this `NUMBER` of nodes at a time"},
	}
}

// onlyBatchLog reports whether the replay has a batch log, but no guests.
func onlyBatchLog(c *cli.Command) bool {
	return c.String("batch-log") != "" && c.String("trace") == "" && !c.Bool("generate") && c.String("from-backup") == ""
}

// readBatchLog adds the log of --batch-log to o, if there is one.
func readBatchLog(ctx context.Context, c *cli.Command, o *replay.Options) (err error) {
	file := c.String("batch-log")
	if file == "" {
		for _, f := range batchLogFlags()[1:] {
			if name := f.Names()[0]; c.IsSet(name) {
				return fmt.Errorf("--%s needs --batch-log", name)
			}
		}
		return nil
	}
	if c.IsSet("borrow-max") && o.Batch.MaxNodes == 0 {
		return errors.New("--borrow-max must be at least 1; leave it out to borrow all idle nodes")
	}
	read := trace.BatchOptions{Placeholder: slurm.Partition}
	if c.IsSet("batch-nodes") {
		if read.Nodes, err = hostlist.ExpandUpTo(c.String("batch-nodes"), trace.MaxNodes); err != nil {
			return fmt.Errorf("--batch-nodes: %w", err)
		}
	}
	if zone := c.String("batch-timezone"); zone != "" {
		if read.Location, err = time.LoadLocation(zone); err != nil {
			return fmt.Errorf("--batch-timezone: %w; use a name such as Europe/Berlin", err)
		}
	}
	if info, err := os.Stat(file); err == nil && info.Size() > largeTrace {
		newProgress(c).note("checking and sorting %s (%s)", file, byteSize(info.Size()))
	}
	if o.Batch.Log, err = trace.ReadBatchLog(ctx, file, read); err != nil {
		return err
	}
	for _, note := range o.Batch.Log.Notes {
		warn(c, "%s: %s", file, note)
	}
	o.Provenance.Add("batch-log", file, o.Batch.Log.SHA256)
	return o.Check()
}

// addBatchNodes reads the batch log, and adds those of its nodes that --nodes lacks.
func addBatchNodes(ctx context.Context, c *cli.Command, o *replay.Options) error {
	if err := readBatchLog(ctx, c, o); err != nil || o.Batch.Log == nil {
		return err
	}
	size, err := parseVMSize(c.String("node-size"))
	if err != nil {
		return fmt.Errorf("--node-size: %w", err)
	}
	listed := map[string]bool{}
	for _, n := range o.Nodes {
		listed[n.Name] = true
	}
	for _, name := range o.Batch.Log.Nodes {
		if !listed[name] {
			o.Nodes = append(o.Nodes, trace.Node{Name: name, CPUs: size.CPUs, MemoryMiB: size.MemoryMiB})
		}
	}
	if added := len(o.Nodes) - len(listed); added > 0 && !c.IsSet("node-size") {
		warn(c, "%d batch nodes are not in --nodes, and get --node-size %s", added, c.String("node-size"))
	}
	return nil
}

// batchCaveats says why a replay with a batch log may not show what was meant.
func batchCaveats(o replay.Options, first replay.Result) (all []string) {
	if o.Batch.Log == nil {
		return nil
	}
	if o.Duration == 0 && first.Batch.Seconds >= (o.Batch.Log.Duration()-o.WarmUp).Seconds() {
		all = append(all, "The run stopped at the end of the batch log. Later requests are left out.")
	}
	if first.Migrations > 0 && o.MigrationTime == 0 {
		all = append(all, "Migrations took no time, so no job waited for one; see --migration-time.")
	}
	if first.SpotRequests == 0 {
		all = append(all, "Borrowed nodes run only Spot instances, and no request was for one; see --spot-share.")
	}
	return all
}

// estimateBorrowing answers from the batch log alone.
func estimateBorrowing(ctx context.Context, c *cli.Command) error {
	usable := map[string]bool{"duration": true, "warm-up": true, "spot-notice": true, "shutdown-time": true,
		"quiet": true, "json": true, "dir": true}
	for _, f := range batchLogFlags() {
		usable[f.Names()[0]] = true
	}
	for _, f := range c.Flags {
		if name := f.Names()[0]; c.IsSet(name) && !usable[name] {
			return fmt.Errorf("--%s has no effect on a batch log alone; leave it out, or add --trace or --generate", name)
		}
	}
	o, err := replayOptions(c)
	if err != nil {
		return err
	}
	if err := readBatchLog(ctx, c, &o); err != nil {
		return err
	}
	eviction := o.SpotNotice + o.ShutdownTime
	result, err := borrow.Estimate(ctx, o.Batch, o.WarmUp, cmp.Or(o.Duration, o.Batch.Log.Duration()), eviction)
	switch {
	case err != nil:
		return err
	case c.Bool("json"):
		return printJSON(c, map[string]any{"batch": result, "eviction_seconds": eviction.Seconds(),
			"provenance": o.Provenance})
	}
	return report.WriteEstimate(c.Writer, result, eviction, o.Provenance)
}
