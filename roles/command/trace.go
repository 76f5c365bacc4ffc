package command

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/roles/replay/trace"
	"eucad/store/base/file"
)

func traceCommand() *cli.Command {
	output := &cli.StringFlag{Name: "output", Aliases: []string{"o"},
		Usage: "write the trace to `FILE` instead of standard output"}
	return &cli.Command{
		Name:  "trace",
		Usage: "make traces for eucad replay",
		Commands: []*cli.Command{{
			Name:        "export",
			Usage:       "write this cloud's history as a trace, without tenants' names or IDs",
			Description: "Each launch or start of an instance that reached the state running becomes one VM.",
			Flags: []cli.Flag{
				&cli.StringFlag{Name: "from", Usage: timeUsage}, toFlag, output,
				&cli.StringFlag{Name: "nodes-output", Usage: "also write the cloud's current nodes to `FILE`"},
				&cli.BoolFlag{Name: "cpu-load", Usage: "add each VM's measured CPU load, and list the nodes' physical CPUs"},
			},
			Action: exportTrace,
		}, {
			Name:  "generate",
			Usage: "write a synthetic trace with Poisson arrivals",
			Description: "The same options give the same trace. A size such as 2x8 means 2 vCPUs and 8 GiB.\n" +
				"Each property has its own random numbers, so changing --spot, for example, changes nothing else.\n" +
				"A trace starts at midnight, its accounts are equally likely, and lognormal lifetimes have a sigma of 1.5.",
			Flags: append(workloadFlags(),
				&cli.Uint64Flag{Name: "seed", Value: 1, Usage: "`NUMBER` that selects the random choices"},
				&cli.BoolFlag{Name: "cpu-load", Usage: "give each VM a CPU load with quiet and busy phases"},
				output,
				&cli.StringFlag{Name: "nodes-output", Usage: "also write a node list that suits the trace to `FILE`"},
			),
			Action: generateTrace,
		}},
	}
}

// workloadFlags describe a synthetic trace and its nodes.
func workloadFlags() []cli.Flag {
	return []cli.Flag{
		&cli.IntFlag{Name: "vms", Value: 1000, Usage: "`NUMBER` of VMs"},
		&cli.Float64Flag{Name: "per-hour", Value: 50, Usage: "mean `NUMBER` of arrivals per hour"},
		&cli.Float64Flag{Name: "daily-cycle",
			Usage: "`SHARE` from 0 to 1 by which arrivals fall at midnight and rise at noon"},
		&cli.DurationFlag{Name: "lifetime", Value: 2 * time.Hour, Usage: "mean lifetime, a `DURATION`"},
		&cli.StringFlag{Name: "distribution", Value: "exponential",
			Usage: "`NAME` of the distribution of lifetimes: exponential, lognormal or fixed"},
		&cli.StringFlag{Name: "sizes", Value: "1x2:4,2x8:3,4x16:2,8x32:1",
			Usage: "`SIZES` of VMs, separated by commas, each with an optional :WEIGHT"},
		&cli.Float64Flag{Name: "spot", Usage: "`SHARE` of VMs that are Spot instances, from 0 to 1"},
		&cli.IntFlag{Name: "accounts", Value: 10, Usage: "`NUMBER` of accounts"},
		&cli.StringFlag{Name: "node-size", Value: "32x128", Usage: "`SIZE` of the generated nodes"},
		&cli.Float64Flag{Name: "load", Value: 0.8,
			Usage: "mean demand as a `SHARE` of the generated nodes' capacity; above 1 overloads them"},
	}
}

// workloadOf returns the workload of workloadFlags, without a seed.
func workloadOf(c *cli.Command) (trace.Workload, error) {
	w := trace.Workload{VMs: c.Int("vms"), PerHour: c.Float64("per-hour"),
		DailyCycle: c.Float64("daily-cycle"), Lifetime: c.Duration("lifetime"), Distribution: c.String("distribution"),
		SpotShare: c.Float64("spot"), Accounts: c.Int("accounts"), CPULoad: c.Bool("cpu-load")}
	for text := range strings.SplitSeq(c.String("sizes"), ",") {
		size, err := parseVMSize(text)
		if err != nil {
			return w, fmt.Errorf("--sizes: %w", err)
		}
		w.Sizes = append(w.Sizes, size)
	}
	return w, nil
}

// nodesFor returns the nodes of workloadFlags.
func nodesFor(c *cli.Command, w trace.Workload) ([]trace.Node, error) {
	size, err := parseVMSize(c.String("node-size"))
	if err != nil {
		return nil, fmt.Errorf("--node-size: %w", err)
	}
	if strings.Contains(c.String("node-size"), ":") {
		warn(c, "warning: the weight in --node-size has no effect")
	}
	return w.Nodes(size, c.Float64("load"))
}

func generateTrace(ctx context.Context, c *cli.Command) error {
	w, err := workloadOf(c)
	if err != nil {
		return err
	}
	w.Seed = c.Uint64("seed")
	vms, err := w.Generate()
	if err != nil {
		return err
	}
	var nodes []trace.Node
	if c.IsSet("nodes-output") {
		if nodes, err = nodesFor(c, w); err != nil {
			return err
		}
	} else if c.IsSet("node-size") || c.IsSet("load") {
		return errors.New("--node-size and --load need --nodes-output")
	}
	return writeTrace(ctx, c, vms.Next, nodes)
}

var vmSizeForm = regexp.MustCompile(`^(\d{1,7})x(\d{1,7}(?:\.\d+)?)(?::(\d{1,7}(?:\.\d+)?))?$`)

func parseVMSize(text string) (trace.Size, error) {
	m := vmSizeForm.FindStringSubmatch(strings.NewReplacer("X", "x", "×", "x").Replace(strings.TrimSpace(text)))
	if m == nil {
		return trace.Size{}, fmt.Errorf("%q is not a size such as 2x8, for 2 vCPUs and 8 GiB", text)
	}
	number := func(s string) float64 {
		v, _ := strconv.ParseFloat(s, 64) // it has matched
		return v
	}
	return trace.Size{CPUs: int(number(m[1])), MemoryMiB: int(math.Round(1024 * number(m[2]))),
		Weight: number(cmp.Or(m[3], "1"))}, nil
}

func exportTrace(ctx context.Context, c *cli.Command) error {
	client := admin.NewClient(dir(c))
	var nodes []trace.Node
	if c.IsSet("nodes-output") {
		var all []admin.Node
		if err := client.Call(ctx, "GET", "/nodes", &all); err != nil {
			return err
		}
		if len(all) == 0 {
			return errors.New("--nodes-output: the cloud has no nodes")
		}
		if n := all[0]; c.Bool("cpu-load") && n.Host.CPUs > 0 && n.Capacity.CPUs != n.Host.CPUs {
			warn(c, "the node list has physical CPUs; replay it with --cpu-overcommit %.4g",
				float64(n.Capacity.CPUs)/float64(n.Host.CPUs))
		}
		for _, n := range all {
			if c.Bool("cpu-load") {
				n.Capacity.CPUs = n.Host.CPUs
			}
			nodes = append(nodes, trace.Node{Name: n.Name, Zone: n.Zone, CPUs: n.Capacity.CPUs,
				MemoryMiB: n.Capacity.MemoryMiB})
		}
	}
	body, err := client.Do(ctx, "GET", "/history?"+given(c, "from", "to", "cpu-load").Encode(), nil, 0)
	if err != nil {
		return err
	}
	defer body.Close()
	runs, unmeasured := json.NewDecoder(body), 0
	sorted, err := trace.Sort(func() (trace.VM, error) {
		var r admin.Run
		if err := runs.Decode(&r); err != nil {
			return trace.VM{}, err
		}
		if r.Error != nil {
			return trace.VM{}, r.Error
		}
		vm := trace.VM{Account: "account-" + strconv.Itoa(r.Account), CPUs: r.CPUs, MemoryMiB: r.MemoryMiB,
			Spot: r.Spot, Arrival: time.Duration(r.ArrivalMS) * time.Millisecond, Lifetime: trace.Forever}
		if r.LifetimeMS != nil {
			vm.Lifetime = time.Duration(*r.LifetimeMS) * time.Millisecond
		}
		var steps []trace.LoadStep
		for _, l := range r.CPULoad {
			steps = append(steps,
				trace.LoadStep{At: time.Duration(l.Seconds) * time.Second, Busy: l.Percent * trace.FullLoad / 100})
		}
		if vm.CPULoad = trace.NewCPULoad(steps...); steps == nil {
			unmeasured++
		}
		return vm, nil
	})
	if err != nil {
		return fmt.Errorf("read the cloud's history: %w", err)
	}
	defer sorted.Close()
	if sorted.Len() == 0 {
		return errors.New("no instance has run in this period")
	}
	if c.Bool("cpu-load") && unmeasured > 0 {
		warn(c, "warning: %d of %d VMs have no recorded CPU load", unmeasured, sorted.Len())
	}
	count := 0
	return writeTrace(ctx, c, func() (trace.VM, error) {
		vm, err := sorted.Next()
		count++
		vm.ID = "vm-" + strconv.Itoa(count)
		return vm, err
	}, nodes)
}

// interruptible is a trace.Source that stops when the command is interrupted.
type interruptible struct {
	cause func() error
	next  func() (trace.VM, error)
}

// Next implements trace.Source.
func (s interruptible) Next() (trace.VM, error) {
	if err := s.cause(); err != nil {
		return trace.VM{}, err
	}
	return s.next()
}

// writeTrace writes the files of --output and --nodes-output.
func writeTrace(ctx context.Context, c *cli.Command, next func() (trace.VM, error), nodes []trace.Node) error {
	if c.IsSet("nodes-output") {
		path := c.String("nodes-output")
		if filepath.Clean(path) == filepath.Clean(c.String("output")) {
			return errors.New("--nodes-output needs a file name of its own")
		}
		if err := writeWhole(path, func(w io.Writer) error { return trace.WriteNodes(w, nodes) }); err != nil {
			return fmt.Errorf("--nodes-output: %w", err)
		}
	}
	write := func(w io.Writer) error {
		return trace.Write(w, interruptible{func() error { return context.Cause(ctx) }, next},
			traceOptions(c, c.Bool("cpu-load"))...)
	}
	if path := c.String("output"); path != "" && path != "-" {
		return writeWhole(path, write)
	}
	return write(c.Writer)
}

// writeWhole replaces a regular file only once write has succeeded, because half a trace looks like a whole one.
func writeWhole(path string, write func(io.Writer) error) error {
	if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() { // such as /dev/stdout or a pipe
		f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o666)
		if err != nil {
			return err
		}
		return errors.Join(write(f), f.Close())
	}
	temp := fmt.Sprintf("%s.%d.partial", path, os.Getpid())
	f, err := os.OpenFile(temp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	if err != nil {
		return fmt.Errorf("write %s: %w", path, errors.Unwrap(err))
	}
	defer f.Close()
	if err = write(f); err == nil {
		err = file.Publish(f, path)
	}
	if err != nil {
		os.Remove(temp)
	}
	return err
}
