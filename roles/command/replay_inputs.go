package command

import (
	"context"
	"crypto/sha256"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/roles/replay"
	"eucad/roles/replay/trace"
	"eucad/store/cloud/place"
)

// maxSeeds limits the results, which are all kept in memory.
const maxSeeds = 1000

// parseSeeds reads numbers, and ranges such as 1-10. It drops repeated seeds, which would narrow the intervals.
func parseSeeds(args []string) (seeds []uint64, repeated bool, err error) {
	number := func(text string) (uint64, error) {
		return strconv.ParseUint(strings.TrimSpace(text), 10, 64)
	}
	for _, arg := range args {
		from, to, isRange := strings.Cut(arg, "-")
		first, err := number(from)
		last := first
		if isRange && err == nil {
			last, err = number(to)
		}
		if err != nil || last < first {
			return nil, false, fmt.Errorf("--seed %s: write a whole number, or a range such as 1-10", arg)
		}
		if last-first >= uint64(maxSeeds-len(seeds)) {
			return nil, false, fmt.Errorf("--seed: the limit is %d seeds", maxSeeds)
		}
		for n := range last - first + 1 {
			if slices.Contains(seeds, first+n) {
				repeated = true
			} else {
				seeds = append(seeds, first+n)
			}
		}
	}
	return seeds, repeated, nil
}

// readPolicies adds those of --policy to e.
func readPolicies(c *cli.Command, e *replay.Experiment) error {
	names, count := c.StringSlice("policy"), map[string]int{}
	for _, name := range names {
		p, err := place.Find(name, place.Deterministic())
		if err != nil {
			return err
		}
		if place.IsScript(name) {
			source, err := os.ReadFile(name)
			if err != nil {
				return err
			}
			sum := sha256.Sum256(source)
			e.Options.Provenance.Add("policy", name, sum[:])
		}
		e.Options.CPULoad = e.Options.CPULoad || place.MeterOf(p) != nil
		count[p.Name()]++
		e.Policies = append(e.Policies, replay.NamedPolicy{Name: p.Name(), Policy: p})
	}
	for n, p := range e.Policies {
		if count[p.Name] > 1 { // files of one name in different directories, or balance with different settings
			e.Policies[n].Name = names[n]
		}
	}
	return nil
}

func traceOptions(c *cli.Command, cpuLoad bool) (all []trace.Option) {
	if c.Bool("gpus") {
		all = append(all, trace.WithGPUs)
	}
	if cpuLoad {
		all = append(all, trace.WithCPULoad)
	}
	return all
}

// readNodeList adds the nodes of --nodes to e.
func readNodeList(ctx context.Context, c *cli.Command, e *replay.Experiment) error {
	file := c.String("nodes")
	if file == "" {
		return nil
	}
	list, err := trace.ReadNodes(ctx, file, traceOptions(c, false)...)
	for _, note := range list.Notes {
		warn(c, "%s: %s", file, note)
	}
	e.Options.Nodes = list.Nodes
	e.Options.Provenance.Add("nodes", file, list.SHA256)
	return err
}

// readWorkload makes e generate a trace for each seed, if --generate asks for that.
func readWorkload(c *cli.Command, e *replay.Experiment) error {
	if !c.Bool("generate") {
		return nil
	}
	w, err := workloadOf(c)
	if err != nil {
		return err
	}
	if e.Options.Duration > 0 && !c.IsSet("vms") {
		w.VMs = math.MaxInt
	}
	e.Source = func(seed uint64) (trace.Source, error) {
		seeded := w
		seeded.Seed, seeded.CPULoad = seed, e.Options.CPULoad
		return seeded.Generate()
	}
	if c.String("nodes") == "" && e.Options.Backup == nil && c.String("batch-log") == "" {
		e.Options.Nodes, err = nodesFor(c, w)
	}
	return err
}

// largeTrace is the size in bytes above which reading a trace can take seconds.
const largeTrace = 8 << 20

// openTrace makes the file of --trace the source of e.
func openTrace(ctx context.Context, c *cli.Command, e *replay.Experiment) (*trace.Reader, error) {
	file := c.String("trace")
	if info, err := os.Stat(file); err == nil && info.Size() > largeTrace {
		newProgress(c).note("checking and sorting %s (%s)", file, byteSize(info.Size()))
	}
	reader, err := trace.Open(ctx, file, c.String("format"), traceOptions(c, e.Options.CPULoad)...)
	if err != nil {
		return nil, err
	}
	for _, note := range reader.Notes() {
		warn(c, "%s: %s", file, note)
	}
	e.Options.Provenance.Add("trace", file, reader.SHA256)
	e.Source = func(uint64) (trace.Source, error) { return reader.Cursor() }
	return reader, nil
}
