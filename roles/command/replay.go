package command

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"eucad/roles/replay"
	"eucad/roles/replay/report"
	"eucad/roles/replay/trace"
	"eucad/store/clock"
	"eucad/store/cloud"
	"eucad/store/inert"
	"eucad/store/place"
)

func replayCommand() *cli.Command {
	return &cli.Command{
		Name:  "replay",
		Usage: "run a trace through the real store and policy code in virtual time, and compare policies",
		Description: "Replay needs neither root nor a running cloud. The same inputs and seed give the same output.\n" +
			"With --from-backup it starts from a real cloud's nodes and instances; it only reads the backup.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "trace", Usage: "`FILE` of VM requests, which may be compressed"},
			&cli.StringFlag{Name: "format", Value: trace.Formats()[0],
				Usage: "`FORMAT` of the trace: " + strings.Join(trace.Formats(), ", ")},
			&cli.StringFlag{Name: "nodes", Usage: "`FILE` that lists the nodes, or those to add to a backup's"},
			&cli.StringSliceFlag{Name: "policy", Value: cli.NewStringSlice(place.DefaultPolicy.Name()),
				Usage: "`POLICY` to replay, a built-in one or FILE.star; repeat the option to compare several"},
			&cli.Uint64Flag{Name: "seed", Value: 1, Usage: "`NUMBER` that seeds --jitter and --spot-share"},
			&cli.Float64Flag{Name: "cpu-overcommit", Value: 1, Usage: "vCPUs per CPU of the nodes in --nodes, a `RATIO`"},
			&cli.Float64Flag{Name: "memory-overcommit", Value: 1, Usage: "the same `RATIO` for memory"},
			&cli.DurationFlag{Name: "boot-time", Usage: "`TIME` that a node needs to start a guest"},
			&cli.DurationFlag{Name: "shutdown-time", Usage: "`TIME` that a guest needs to shut down"},
			&cli.DurationFlag{Name: "migration-time", Usage: "`TIME` that a live migration takes"},
			&cli.Float64Flag{Name: "jitter", Usage: "vary these three times at random by up to this `SHARE`, from 0 to 1"},
			&cli.DurationFlag{Name: "spot-notice", Value: cloud.SpotNotice,
				Usage: "`TIME` for which a Spot instance keeps running after its notice"},
			&cli.Float64Flag{Name: "spot-share", Usage: "request this `SHARE` of the on-demand VMs as Spot, from 0 to 1"},
			&cli.Float64Flag{Name: "spot-max-price", DefaultText: "none",
				Usage: "maximum price of Spot requests, as a `SHARE` of the on-demand price"},
			&cli.DurationFlag{Name: "retry-for", Usage: "repeat a rejected request every minute for this `TIME`"},
			&cli.DurationFlag{Name: "duration", DefaultText: "until the last VM ends; without a trace, one hour",
				Usage: "stop after this virtual `TIME`"},
			&cli.StringFlag{Name: "from-backup", Usage: "start from the cloud in this backup, a `FILE` or s3://BUCKET/KEY"},
			backupKeyFlag(),
			&cli.StringSliceFlag{Name: "fail-node",
				Usage: "fail `NODE[@TIME]` at the start, or at a time such as 36h; repeat the option for several"},
			&cli.StringFlag{Name: "report", Usage: "write a page with a table and plots to `FILE.html`"},
			&cli.StringFlag{Name: "events", Usage: "write what happens to each VM to `FILE.csv`"},
			&cli.BoolFlag{Name: "quiet", Usage: "do not show progress"},
			jsonFlag,
		},
		Action: runReplay,
	}
}

func runReplay(c *cli.Context) (err error) {
	// The controllers log each change of state, as in a live cloud.
	defer slog.SetLogLoggerLevel(slog.SetLogLoggerLevel(slog.LevelWarn))
	defer func() {
		if err != nil && c.Context.Err() != nil {
			err = errors.New("the replay was interrupted")
		}
	}()
	o, err := replayOptions(c)
	if err != nil {
		return err
	}
	var policies []place.Policy
	for _, name := range c.StringSlice("policy") {
		p, err := place.Find(name, place.Deterministic())
		if err != nil {
			return err
		}
		policies = append(policies, p)
	}
	results, err := replayEach(c, o, policies)
	if err != nil {
		return err
	}
	return errors.Join(writeReplay(c, o, results), policyFailures(policies, results))
}

// policyFailures returns an error for each script that has left decisions to the default.
func policyFailures(policies []place.Policy, results []replay.Result) (err error) {
	for n, r := range results {
		script, ok := policies[n].(*place.Script)
		if !ok || r.PolicyFailures == 0 {
			continue
		}
		var causes []string
		for _, p := range script.Problems() {
			causes = append(causes, p.Function+": "+p.Err.Error())
		}
		err = errors.Join(err, fmt.Errorf("%s failed, so the default made %d of its decisions: %s", r.Policy,
			r.PolicyFailures, strings.Join(causes, "; ")))
	}
	return err
}

func writeReplay(c *cli.Context, o replay.Options, results []replay.Result) (err error) {
	switch {
	case !c.Bool("json"):
		err = printReplay(c.App.Writer, results, o.Backup != nil || len(o.Failures) > 0)
	case len(results) == 1:
		err = printJSON(c, results[0])
	default:
		err = printJSON(c, map[string]any{"results": results})
	}
	if err != nil || c.String("report") == "" {
		return err
	}
	title := c.String("trace")
	if title == "" {
		title = c.String("from-backup")
	}
	var page bytes.Buffer
	if err := report.Write(&page, filepath.Base(title), results); err != nil {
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
func replayOptions(c *cli.Context) (o replay.Options, err error) {
	o = replay.Options{
		Seed: c.Uint64("seed"), CPUOvercommit: c.Float64("cpu-overcommit"), MemoryOvercommit: c.Float64("memory-overcommit"),
		BootTime: c.Duration("boot-time"), ShutdownTime: c.Duration("shutdown-time"),
		MigrationTime: c.Duration("migration-time"), Jitter: c.Float64("jitter"), SpotNotice: c.Duration("spot-notice"),
		SpotShare: c.Float64("spot-share"), SpotMaxPrice: c.Float64("spot-max-price"),
		RetryFor: c.Duration("retry-for"), Duration: c.Duration("duration"),
	}
	switch from := c.String("from-backup"); {
	case o.CPUOvercommit == 0 || o.MemoryOvercommit == 0:
		return o, errors.New("an overcommit ratio must be more than 0; 1 means no overcommit")
	case from != "":
		o.Backup = &replay.Backup{At: from, Dir: dir(c), KeyFile: c.String("key")}
	case c.String("trace") == "" || c.String("nodes") == "":
		return o, errors.New("replay needs --trace FILE and --nodes FILE, or --from-backup FILE; " +
			"eucad trace generate writes a trace and a node list")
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
	if err := errors.Join(o.Check(), checkReplayOutput(c, "report"), checkReplayOutput(c, "events")); err != nil {
		return o, err
	}
	if file := c.String("nodes"); file != "" {
		var notes []string
		o.Nodes, notes, err = trace.ReadNodes(c.Context, file)
		for _, note := range notes {
			warn(c, "%s: %s", file, note)
		}
		return o, err
	}
	return o, nil
}

// checkReplayOutput refuses an output file that cannot be created, or that would replace another file of the replay.
func checkReplayOutput(c *cli.Context, flag string) error {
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
	inputs := []string{c.String("trace"), c.String("nodes"), c.String("from-backup"), c.String("key")}
	for _, name := range append(inputs, c.StringSlice("policy")...) {
		if input, err := os.Stat(name); err == nil && os.SameFile(input, output) {
			return fmt.Errorf("--%s %s would overwrite an input of this replay", flag, file)
		}
	}
	return nil
}

// replayEach replays the trace once for each policy.
func replayEach(c *cli.Context, o replay.Options, policies []place.Policy) (results []replay.Result, err error) {
	progress := newProgress(c)
	var source trace.Source
	var reader *trace.Reader
	var label string // of the current policy
	if file := c.String("trace"); file != "" {
		if info, err := os.Stat(file); err == nil && info.Size() > largeTrace {
			progress.note("checking and sorting %s (%s)", file, byteSize(info.Size()))
		}
		if reader, err = trace.Open(c.Context, file, c.String("format")); err != nil {
			return nil, err
		}
		defer reader.Close()
		for _, note := range reader.Notes() {
			warn(c, "%s: %s", file, note)
		}
		source = reader
	}
	progress.last = time.Now()
	o.Progress = func(requests int, elapsed time.Duration) {
		switch {
		case time.Since(progress.last) < replayProgressEvery:
		case reader == nil:
			progress.note("%s: %s of virtual time", label, elapsed.Round(time.Second))
		default:
			progress.note("%s: %d of %d requests (%d%%), %.1f days", label, requests, reader.Len(),
				100*requests/max(reader.Len(), 1), elapsed.Hours()/24)
		}
	}
	if name := c.String("events"); name != "" {
		file, createErr := os.Create(name)
		if createErr != nil {
			return nil, createErr
		}
		w := bufio.NewWriter(file) // which keeps its first error
		defer func() { err = errors.Join(err, w.Flush(), file.Close()) }()
		w.WriteString("policy,seconds,vm,event,detail\n")
		o.Log = func(e replay.Event) {
			w.WriteString(inert.CSV([]string{label, strconv.FormatFloat(e.At.Seconds(), 'f', -1, 64), e.VM, e.Kind, e.Detail}))
		}
	}
	for n, p := range policies {
		label = p.Name()
		others := slices.Concat(policies[:n], policies[n+1:])
		if slices.ContainsFunc(others, func(q place.Policy) bool { return q.Name() == label }) {
			label = c.StringSlice("policy")[n] // files of one name in different directories
		}
		if o.Policy = p; n > 0 && reader != nil {
			if err := reader.Rewind(); err != nil {
				return nil, err
			}
		}
		result, err := replay.Run(c.Context, source, o)
		if err != nil {
			return nil, err
		}
		result.Policy = label
		results = append(results, result)
	}
	return results, nil
}

const (
	replayProgressEvery = 3 * time.Second
	largeTrace          = 8 << 20 // bytes; reading more can take seconds
)

// printReplay prints a column for each policy.
func printReplay(out io.Writer, results []replay.Result, whatIf bool) error {
	w := tabwriter.NewWriter(out, 0, 8, 2, ' ', 0)
	row := func(name, format string, value func(r *replay.Result) any) {
		fmt.Fprint(w, name)
		for n := range results {
			fmt.Fprintf(w, "\t"+format, value(&results[n]))
		}
		fmt.Fprintln(w)
	}
	row("POLICY", "%s", func(r *replay.Result) any { return r.Label() })
	row("nodes", "%d", func(r *replay.Result) any { return r.Nodes })
	row("virtual time, hours", "%.1f", func(r *replay.Result) any { return r.Seconds / 3600 })
	row("requests", "%d", func(r *replay.Result) any { return r.Requests })
	row("  Spot", "%d", func(r *replay.Result) any { return r.SpotRequests })
	row("rejected", "%d", func(r *replay.Result) any { return r.Rejected })
	row("  Spot", "%d", func(r *replay.Result) any { return r.SpotRejected })
	codes := map[string]int{}
	for _, r := range results {
		maps.Copy(codes, r.Rejections)
	}
	for _, code := range slices.Sorted(maps.Keys(codes)) {
		row("  "+code, "%d", func(r *replay.Result) any { return r.Rejections[code] })
	}
	row("preempted", "%d", func(r *replay.Result) any { return r.Preempted })
	row("Spot price, of on-demand", "%s", func(r *replay.Result) any {
		if r.SpotPrice == 0 { // no Spot VM was launched
			return "-"
		}
		return fmt.Sprintf("%.0f%%", 100*r.SpotPrice)
	})
	row("live migrations", "%d", func(r *replay.Result) any { return r.Migrations })
	row("vCPU-hours", "%.0f", func(r *replay.Result) any { return r.VCPUHours })
	row("node-hours", "%.0f", func(r *replay.Result) any { return r.NodeHours })
	row("vCPU utilisation", "%.1f%%", func(r *replay.Result) any { return 100 * r.Utilisation })
	row("memory utilisation", "%.1f%%", func(r *replay.Result) any { return 100 * r.MemoryUtilisation })
	row("fragmentation", "%.1f%%", func(r *replay.Result) any { return 100 * r.Fragmentation })
	row("nodes in use, mean", "%.1f", func(r *replay.Result) any { return r.NodesInUse })
	row("nodes in use, peak", "%d", func(r *replay.Result) any { return r.PeakNodesInUse })
	row("wait, mean", "%.1fs", func(r *replay.Result) any { return r.Wait.Mean })
	row("wait, 99th percentile", "%.1fs", func(r *replay.Result) any { return r.Wait.P99 })
	row("policy failures", "%d", func(r *replay.Result) any { return r.PolicyFailures })
	if whatIf {
		row("existing instances", "%d", func(r *replay.Result) any { return r.Existing })
		row("failed over", "%d", func(r *replay.Result) any { return r.FailedOver })
		row("stranded", "%d", func(r *replay.Result) any { return r.Stranded })
		row("reserved slots missing", "%d", func(r *replay.Result) any { return r.MissingSlots })
	}
	if err := w.Flush(); err != nil {
		return err
	}
	for _, r := range results {
		if r.Stranded > 0 {
			fmt.Fprintf(out, "\nStranded with %s:\n", r.Policy)
		}
		for _, d := range r.Down {
			fmt.Fprintf(out, "  %s %s\n", harmless(d.ID, ""), harmless(d.Why, ""))
		}
		if more := r.Stranded - len(r.Down); more > 0 {
			fmt.Fprintf(out, "  and %d more\n", more)
		}
	}
	return nil
}
