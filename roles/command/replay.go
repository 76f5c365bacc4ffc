package command

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/roles/replay"
	"eucad/roles/replay/borrow"
	"eucad/roles/replay/report"
	"eucad/roles/replay/trace"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
)

func replayCommand() *cli.Command {
	return &cli.Command{
		Name:  "replay",
		Usage: "run a trace through the real store and policy code in virtual time, and compare policies",
		Description: "Replay needs neither root nor a running cloud. The same inputs and seed give the same output.\n" +
			"With --from-backup it starts from a real cloud's nodes and instances; it only reads the backup.\n" +
			"With --batch-log it reports what eucad could borrow from a batch system, and how long jobs would wait.\n\n" +
			"Examples:\n" +
			"  eucad replay --trace trace.csv --nodes nodes.csv --policy site.star --report report.html\n" +
			"  eucad replay --batch-log jobs.txt\n" +
			"  eucad replay --generate --seed 1-10 --warm-up 8h --duration 1d --policy spread --policy greedy",
		Flags: append([]cli.Flag{
			&cli.StringFlag{Name: "trace", Usage: "`FILE` of VM requests, which may be compressed"},
			&cli.StringFlag{Name: "format", Value: trace.Formats()[0],
				Usage: "`FORMAT` of the trace: " + strings.Join(trace.Formats(), ", ")},
			&cli.StringFlag{Name: "nodes", Usage: "`FILE` that lists the nodes, or those to add to a backup's"},
			&cli.BoolFlag{Name: "gpus", Usage: "read the GPU columns of --nodes and of a trace in the format openb"},
			&cli.BoolFlag{Name: "cpu-load",
				Usage: "model the VMs' CPU load, and report unmet demand; a policy that uses measured load implies it"},
			&cli.StringSliceFlag{Name: "policy", Value: []string{place.DefaultPolicy.Name()},
				Usage: "`POLICY` to replay, a built-in one or FILE.star; repeat the option to compare several"},
			&cli.StringSliceFlag{Name: "seed", Value: []string{"1"},
				Usage: "`NUMBER` that seeds all random choices; repeat it, or give a range such as 1-10, for confidence intervals"},
			&cli.IntFlag{Name: "parallel", DefaultText: "one for each CPU", Usage: "`NUMBER` of runs at a time"},
			&cli.DurationFlag{Name: "warm-up", Usage: "leave this `TIME` at the start of each run out of the results"},
			&cli.BoolFlag{Name: "lifetime-hints", Usage: "tell policies each VM's lifetime, as its lifetime_hint"},
			&cli.Float64Flag{Name: "hint-error", Usage: "multiply these hints by a lognormal factor with this `SIGMA`"},
			&cli.Float64Flag{Name: "cpu-overcommit", Value: 1, Usage: "vCPUs per CPU of the nodes in --nodes, a `RATIO`"},
			&cli.Float64Flag{Name: "memory-overcommit", Value: 1, Usage: "the same `RATIO` for memory"},
			&cli.DurationFlag{Name: "boot-time", Usage: "`TIME` that a node needs to start a guest, at most 5m"},
			&cli.DurationFlag{Name: "shutdown-time", Usage: "`TIME` that a guest needs to shut down, at most 2m"},
			&cli.DurationFlag{Name: "migration-time", Usage: "`TIME` that a live migration takes"},
			&cli.Float64Flag{Name: "jitter", Usage: "vary these three times uniformly by up to this `SHARE`, from 0 to 1"},
			&cli.DurationFlag{Name: "spot-notice", Value: cloud.SpotNotice,
				Usage: "`TIME` for which a Spot instance keeps running after its notice"},
			&cli.Float64Flag{Name: "spot-share", Usage: "request this `SHARE` of the on-demand VMs as Spot, from 0 to 1"},
			&cli.Float64Flag{Name: "spot-max-price", DefaultText: "none",
				Usage: "maximum price of Spot requests, as a `SHARE` of the on-demand price"},
			&cli.DurationFlag{Name: "retry-for", Usage: "repeat a rejected request every minute for this `TIME`"},
			&cli.DurationFlag{Name: "duration",
				DefaultText: "until the last VM ends; without a trace, 1h after the last failure",
				Usage:       "stop after this virtual `TIME`"},
			&cli.StringFlag{Name: "from-backup", Usage: "start from the cloud in this backup, a `FILE` or s3://BUCKET/KEY"},
			backupKeyFlag(),
			&cli.StringSliceFlag{Name: "fail-node",
				Usage: "fail `NODE[@TIME]` for good at the start, or at a time such as 36h; repeat the option for several"},
			&cli.StringFlag{Name: "report", Usage: "write a page with a table and plots to `FILE.html`"},
			&cli.StringFlag{Name: "events", Usage: "write what happens to each VM to `FILE.csv`"},
			&cli.BoolFlag{Name: "quiet", Usage: "do not show progress"},
			jsonFlag(),
			&cli.BoolFlag{Name: "generate",
				Usage: "generate a trace for each seed from the options below; --duration lifts the default of --vms"},
		}, append(workloadFlags(), batchLogFlags()...)...),
		Action: runReplay,
	}
}

func runReplay(ctx context.Context, c *cli.Command) (err error) {
	// The controllers log each change of state, as in a live cloud.
	defer slog.SetLogLoggerLevel(slog.SetLogLoggerLevel(slog.LevelWarn))
	if c.IsSet("batch-log") { // migrations to nodes that close fail routinely
		slog.SetLogLoggerLevel(slog.LevelError)
	}
	defer func() {
		if err != nil && ctx.Err() != nil {
			err = errors.New("the replay was interrupted")
		}
	}()
	if onlyBatchLog(c) {
		return estimateBorrowing(ctx, c)
	}
	e, err := newExperiment(ctx, c)
	if err != nil {
		return err
	}
	results, err := runExperiment(ctx, c, e)
	if err != nil {
		return err
	}
	summary := replay.Summarise(results, e.Seeds)
	if len(e.Seeds) > 1 && c.String("trace") != "" {
		summary.Caveats = append(summary.Caveats,
			"All seeds replay the same trace, so the figures hold only for it. --generate draws a trace for each seed.")
	}
	summary.Caveats = append(summary.Caveats, batchCaveats(e.Options, results[0])...)
	if load := results[0].CPULoad; load != nil && load.Coverage == 0 {
		warn(c, "warning: no VM has a CPU load; use the column cpu_percent, --format azure or --generate")
	}
	return errors.Join(writeReplay(c, e.Options, results, summary), policyFailures(e.Policies, summary))
}

// policyFailures returns an error for each script that has left decisions to the default.
func policyFailures(policies []replay.NamedPolicy, summary replay.Summary) (err error) {
	for n, policy := range policies {
		failures := 0
		for _, r := range summary.Policies[n].Runs {
			failures += r.PolicyFailures
		}
		script, ok := policy.Policy.(*place.Script)
		if !ok || failures == 0 {
			continue
		}
		var causes []string
		for _, p := range script.Problems() {
			causes = append(causes, p.Function+": "+p.Err.Error())
		}
		err = errors.Join(err, fmt.Errorf("%s failed, so the default made %d of its decisions: %s", policy.Name,
			failures, strings.Join(causes, "; ")))
	}
	return err
}

func writeReplay(c *cli.Command, o replay.Options, results []replay.Result, summary replay.Summary) (err error) {
	switch {
	case !c.Bool("json"):
		err = report.WriteText(c.Writer, summary, o.Backup != nil || len(o.Failures) > 0)
	case len(summary.Seeds) > 1:
		err = printJSON(c, map[string]any{"results": results, "summary": summary})
	case len(results) == 1:
		err = printJSON(c, results[0])
	default:
		err = printJSON(c, map[string]any{"results": results})
	}
	if err != nil || c.String("report") == "" {
		return err
	}
	title := cmp.Or(c.String("trace"), c.String("from-backup"), "Generated workload")
	var page bytes.Buffer
	if err := report.Write(&page, filepath.Base(title), summary); err != nil {
		return err
	}
	file := c.String("report")
	_, err = os.Lstat(file)
	isNew := err != nil
	if err := os.WriteFile(file, page.Bytes(), 0o644); err != nil || !isNew {
		return err
	}
	return os.Chmod(file, 0o644) // despite eucad's umask: a browser often runs as another user
}

// replayOptions checks the command line, before anything that takes long.
func replayOptions(c *cli.Command) (o replay.Options, err error) {
	o = replay.Options{
		CPUOvercommit: c.Float64("cpu-overcommit"), MemoryOvercommit: c.Float64("memory-overcommit"),
		BootTime: c.Duration("boot-time"), ShutdownTime: c.Duration("shutdown-time"),
		MigrationTime: c.Duration("migration-time"), Jitter: c.Float64("jitter"), SpotNotice: c.Duration("spot-notice"),
		SpotShare: c.Float64("spot-share"), SpotMaxPrice: c.Float64("spot-max-price"),
		RetryFor: c.Duration("retry-for"), Duration: c.Duration("duration"), WarmUp: c.Duration("warm-up"),
		LifetimeHints: c.Bool("lifetime-hints"), HintError: c.Float64("hint-error"), CPULoad: c.Bool("cpu-load"),
		Batch: borrow.Options{After: c.Duration("borrow-after"), MaxNodes: c.Int("borrow-max")},
		Provenance: replay.Provenance{Version: version(), Inputs: []replay.Input{},
			Command: append([]string{"eucad"}, c.Lineage()[1].Args().Slice()...)},
	}
	switch from := c.String("from-backup"); {
	case o.CPUOvercommit == 0 || o.MemoryOvercommit == 0:
		return o, errors.New("an overcommit ratio must be more than 0; 1 means no overcommit")
	case c.Bool("generate") && c.String("trace") != "":
		return o, errors.New("--generate cannot be combined with --trace")
	case c.Bool("gpus") && c.String("trace") != "" && c.String("format") != "openb":
		return o, errors.New("--gpus needs --format openb: other traces have no GPU columns")
	case from != "":
		o.Backup = &replay.Backup{At: from, Dir: dir(c), KeyFile: c.String("key")}
	case !c.Bool("generate") && c.String("batch-log") == "" && (c.String("trace") == "" || c.String("nodes") == ""):
		return o, errors.New("replay needs --trace FILE and --nodes FILE, or --generate, --from-backup or --batch-log")
	case c.IsSet("key"):
		return o, errors.New("--key needs --from-backup")
	}
	for _, arg := range c.StringSlice("fail-node") {
		name, at, timed := strings.Cut(arg, "@")
		f := replay.Failure{Node: name}
		if f.At, err = clock.ParseDuration(at); timed && err != nil {
			return o, fmt.Errorf("--fail-node %s: write the time like 90m, 36h or 7d", arg)
		}
		o.Failures = append(o.Failures, f)
	}
	return o, errors.Join(o.Check(), checkReplayOutput(c, "report"), checkReplayOutput(c, "events"))
}

// checkReplayOutput refuses an output file that cannot be created, or that would replace another file of the replay.
func checkReplayOutput(c *cli.Command, flag string) error {
	file := c.String(flag)
	if file == "" {
		return nil
	}
	if _, err := os.Stat(filepath.Dir(file)); err != nil {
		return fmt.Errorf("--%s: %w", flag, err)
	}
	if flag == "events" && filepath.Clean(file) == filepath.Clean(c.String("report")) {
		return errors.New("--events and --report need different files")
	}
	output, err := os.Stat(file)
	if err != nil {
		return nil
	}
	if output.IsDir() {
		return fmt.Errorf("--%s %s is a directory; name a file", flag, file)
	}
	inputs := []string{c.String("trace"), c.String("nodes"), c.String("from-backup"), c.String("key"),
		c.String("batch-log")}
	for _, name := range append(inputs, c.StringSlice("policy")...) {
		if input, err := os.Stat(name); err == nil && os.SameFile(input, output) {
			return fmt.Errorf("--%s %s would overwrite an input of this replay", flag, file)
		}
	}
	return nil
}

// newExperiment reads all inputs except the trace, which can take long.
func newExperiment(ctx context.Context, c *cli.Command) (*replay.Experiment, error) {
	o, err := replayOptions(c)
	if err != nil {
		return nil, err
	}
	seeds, repeated, err := parseSeeds(c.StringSlice("seed"))
	if err != nil {
		return nil, err
	}
	if repeated {
		warn(c, "warning: a seed is given more than once; it runs only once")
	}
	e := &replay.Experiment{Options: o, Seeds: seeds, Printed: c.ErrWriter,
		Parallel: cmp.Or(c.Int("parallel"), runtime.GOMAXPROCS(0))}
	if e.Parallel < 1 {
		return nil, errors.New("--parallel must be at least 1")
	}
	if err := errors.Join(readNodeList(ctx, c, e), readWorkload(c, e), readPolicies(c, e)); err != nil {
		return nil, err
	}
	return e, addBatchNodes(ctx, c, &e.Options)
}

func runExperiment(ctx context.Context, c *cli.Command, e *replay.Experiment) (_ []replay.Result, err error) {
	total := 0
	if c.String("trace") != "" {
		reader, err := openTrace(ctx, c, e)
		if err != nil {
			return nil, err
		}
		defer reader.Close()
		total = reader.Len()
	}
	if name := c.String("events"); name != "" {
		file, createErr := os.Create(name)
		if createErr != nil {
			return nil, createErr
		}
		defer func() { err = errors.Join(err, file.Close()) }()
		e.Events = file
	}
	var mu sync.Mutex
	progress := newProgress(c)
	progress.last = time.Now()
	e.Progress = func(run string, requests int, elapsed time.Duration) {
		mu.Lock()
		defer mu.Unlock()
		switch {
		case time.Since(progress.last) < replayProgressEvery:
		case total == 0:
			progress.note("%s: %s of virtual time", run, elapsed.Round(time.Second))
		default:
			progress.note("%s: %d of %d requests (%d%%), %.1f days", run, requests, total, 100*requests/total,
				elapsed.Hours()/24)
		}
	}
	return e.Run(ctx)
}

const replayProgressEvery = 3 * time.Second
