package command

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/urfave/cli/v3"

	"eucad/roles/config"
	"eucad/roles/sim/devserver"
	"eucad/store/base/clock"
	"eucad/store/cloud/place"
)

// A SimulateFunc is devserver.Run.
type SimulateFunc func(context.Context, devserver.Options, func(context.Context, *devserver.Server) error) error

// simCommand ignores EUCAD_DIR and the other settings of this host, which may be those of a real cloud.
func simCommand(p Program) *cli.Command {
	d := config.Default()
	return &cli.Command{
		Name: "sim", ArgsUsage: "[-- COMMAND…]",
		Usage:     "run a simulated cloud for development and tests, without root or virtual machines",
		UsageText: "eucad sim [options]\neucad sim [options] -- COMMAND [arguments]\neucad sim SUBCOMMAND [arguments]",
		Description: "It accepts the keys test/test, and has placeholder images and the web console. With a COMMAND, it\n" +
			"listens on a free port, runs the command with AWS's variables set, and exits with the command's status.",
		Flags: prepareFlags([]cli.Flag{
			&cli.StringFlag{Name: "listen", Value: d.Listen, Usage: "listen `ADDRESS` of the API; port 0 is a free one"},
			&cli.StringFlag{Name: "region", Usage: "`NAME` of the region (default: " + config.DefaultRegion + ")"},
			&cli.StringFlag{Name: "dir", Usage: "keep the state in this `DIRECTORY` (default: a temporary one)"},
			&cli.StringFlag{Name: "console", Usage: "listen `ADDRESS` of the web console (default: port 8780 if the API " +
				"has 8773, otherwise a free one)"},
			&cli.BoolFlag{Name: "allow-remote", Usage: "allow addresses other than loopback; anyone who reaches them " +
				"controls the simulator"},
			&cli.StringFlag{Name: "endpoint", Usage: "`URL` at which clients reach the API (default: derived from --listen)"},
			&cli.IntFlag{Name: "zones", Value: config.DefaultZones, Usage: "`NUMBER` of availability zones"},
			&cli.IntFlag{Name: "nodes", Value: 2, Usage: "`NUMBER` of x86_64 nodes, and of arm64 nodes, in each zone"},
			&cli.IntFlag{Name: "node-vcpus", Value: 16384, Usage: "`NUMBER` of vCPUs of each node"},
			&cli.IntFlag{Name: "node-memory", Value: 65536, Usage: "memory of each node, in `GIB`"},
			&cli.Float64Flag{Name: "speed", Value: 1, Usage: "speed `FACTOR` of the clock; at 60, a minute passes in a second"},
			&cli.StringFlag{Name: "policy", Value: d.Policy, Usage: policyUsage},
			&cli.StringFlag{Name: "types", Usage: "JSON `FILE` with additional instance types"},
			&cli.BoolFlag{Name: "cdk", Usage: "bootstrap the account for the AWS CDK, so that cdk deploy works at once"},
			&cli.BoolFlag{Name: "run-functions", Usage: "run the handlers of Lambda functions as local processes; anyone " +
				"who reaches the API can then run programs as you"},
			simCPUsFlag("cpus"), cpuModelFlag(),
			pciFlag("each x86_64 node"),
			snsReachFlag(),
			&cli.StringFlag{Name: "log", Value: "warn", Usage: "log `LEVEL`: debug, info, warn or error"},
		}),
		HideHelpCommand: true,
		Commands:        simControlCommands(),
		Action:          checked(func(ctx context.Context, c *cli.Command) error { return simulate(ctx, c, p) }),
	}
}

// runsCommand reports whether "--" stands before the arguments of eucad sim.
func runsCommand(c *cli.Command) bool {
	all := c.Lineage()[1].Args()
	return all.Get(all.Len()-c.NArg()-1) == "--"
}

func simulate(ctx context.Context, c *cli.Command, p Program) error {
	switch args := c.Args().Slice(); {
	case len(args) > 0 && !runsCommand(c):
		return fmt.Errorf("unknown command %q; to run a program against the simulator, use: eucad sim -- %s", args[0],
			strings.Join(args, " "))
	case len(args) == 0 && runsCommand(c):
		return errors.New("no command after --")
	}
	o, err := simOptions(c)
	if err != nil {
		return err
	}
	// A closed terminal or pipe must not leave the temporary state behind.
	ctx, stop := signal.NotifyContext(ctx, stopSignals()...)
	defer stop()
	pipes := make(chan os.Signal, 1)
	signal.Notify(pipes, syscall.SIGPIPE)
	defer signal.Stop(pipes)

	o.Manual = p.Manual
	var status int
	err = p.Simulate(ctx, o, func(ctx context.Context, s *devserver.Server) error {
		link, err := s.LoginLink(context.WithoutCancel(ctx))
		if err != nil { // the account may be suspended, and the API is needed to resume it
			link.URL = "unavailable: " + err.Error()
		}
		info := s.Info()
		if runsCommand(c) {
			fmt.Fprintf(c.ErrWriter, "eucad sim: API %s, console %s\n", info.Endpoint, link.URL)
			env := environment(os.Environ(), simStaleVariables(), simVariables(info))
			status, err = runChild(ctx, c, env, p.Umask)
			return err
		}
		printSimBanner(c, info, link.URL, o.Dir == "")
		<-ctx.Done()
		return nil
	})
	if err == nil && status != 0 {
		return ExitStatus(status)
	}
	return err
}

// An ExitStatus ends eucad without a message. It is that of eucad status, or of the program that eucad sim has run.
type ExitStatus int

// Error implements error.
func (s ExitStatus) Error() string { return fmt.Sprint("exit status ", int(s)) }

// leaveExitToCaller replaces the cli package's handler, which would exit with the status of ssh or any other program
// in an error's chain.
func leaveExitToCaller(context.Context, *cli.Command, error) {}

// printSimBanner prints only comments and commands, so that all of it can be pasted into a shell.
func printSimBanner(c *cli.Command, info devserver.Info, link string, temporary bool) {
	state := "is kept"
	if temporary {
		state = "is then deleted"
	}
	fmt.Fprintf(c.Writer, "# The simulator is ready. Configure your AWS clients in another terminal:\n\n%s\n"+
		"# AWS CLI versions before 2.13 also need: --endpoint-url %s\n"+
		"# Web console (the link works once; eucad sim console prints another):\n#   %s\n"+
		"# Press Ctrl-C to stop. The state %s.\n",
		exports(simStaleVariables(), simVariables(info)), info.Endpoint, link, state)
}

func simVariables(info devserver.Info) []string {
	return append(basicVariables(info.Credentials), "AWS_URL="+info.Endpoint,
		"AWS_ENDPOINT_URL_S3_CONTROL="+s3ControlEndpoint(info.Endpoint), cdkPathStyle, "EUCAD_DIR="+info.Dir)
}

// simStaleVariables adds those that could lead a client to a real cloud: a profile, or one service's endpoint.
func simStaleVariables() string {
	names := []string{"AWS_PROFILE", "AWS_DEFAULT_PROFILE", staleVariables}
	for _, v := range os.Environ() {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, "AWS_ENDPOINT_URL_") {
			names = append(names, name)
		}
	}
	return strings.Join(names, " ")
}

// simOptions reads the flags, and starts the log.
func simOptions(c *cli.Command) (devserver.Options, error) {
	o := devserver.Options{Config: config.Default(), NodeCPUs: c.Int("node-vcpus"), NodeMemoryGiB: c.Int("node-memory"),
		AllowRemote: c.Bool("allow-remote"), CDK: c.Bool("cdk"), RunFunctions: c.Bool("run-functions")}
	o.Roles, o.Hypervisor, o.BackupEvery = []string{"all"}, "sim", 0
	o.Dir, o.Region, o.Policy, o.TypesFile = c.String("dir"), c.String("region"), c.String("policy"), c.String("types")
	o.Listen, o.Console, o.Endpoint = c.String("listen"), c.String("console"), c.String("endpoint")
	o.Sim = config.Sim{Zones: c.Int("zones"), Nodes: c.Int("nodes"), Speed: c.Float64("speed")}
	o.Sim.CPUs, o.Sharing.CPUModel = c.String("cpus"), c.String("cpu-model")
	if runsCommand(c) && !c.IsSet("listen") {
		o.Listen = "127.0.0.1:0"
	}
	if root := c.Lineage()[1]; o.Dir == "" && root.IsSet("dir") && root.String("dir") != os.Getenv("EUCAD_DIR") {
		o.Dir = root.String("dir") // eucad --dir DIRECTORY sim
	}
	for name, limit := range map[string]int{"zones": 16, "nodes": 500, "node-vcpus": 1 << 20, "node-memory": 1 << 20} {
		if n := c.Int(name); n < 1 || n > limit {
			return o, fmt.Errorf("--%s must be between 1 and %d, not %d", name, limit, n)
		}
	}
	var level slog.Level
	switch v := o.Sim.Speed; {
	case c.IsSet("dir") && o.Dir == "":
		return o, errors.New("--dir must not be empty; omit it for a temporary state")
	case !(v >= clock.MinSpeed && v <= clock.MaxSpeed):
		return o, fmt.Errorf("--speed must be between %g and %g, not %g", clock.MinSpeed, float64(clock.MaxSpeed), v)
	case o.Sharing.CPUModel != "" && o.Sim.CPUs == "":
		return o, errors.New("--cpu-model needs --cpus, such as --cpus EPYC-Milan,EPYC-Rome")
	case o.Region != "" && !regionName.MatchString(o.Region):
		return o, fmt.Errorf("--region must be a name such as eu-west-1, not %q", o.Region)
	case o.Endpoint != "" && !isHTTPURL(o.Endpoint):
		return o, fmt.Errorf("--endpoint must be a URL such as http://eucad:8773, not %q", o.Endpoint)
	case level.UnmarshalText([]byte(c.String("log"))) != nil:
		return o, fmt.Errorf("--log must be debug, info, warn or error, not %q", c.String("log"))
	}
	var log slog.Handler = slog.NewTextHandler(c.ErrWriter, &slog.HandlerOptions{Level: level})
	if place.IsScript(o.Policy) && !c.IsSet("log") {
		log = withPolicyOutput{log}
	}
	slog.SetDefault(slog.New(log))
	var err error
	if o.PCIDevices, err = pciDevices(c); err != nil {
		return o, err
	}
	o.Notifications, err = readNotifications(c)
	return o, err
}

// withPolicyOutput also logs what a policy prints, which the simulator's default level would hide.
type withPolicyOutput struct{ slog.Handler }

// Enabled implements slog.Handler.
func (withPolicyOutput) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelInfo }

// Handle implements slog.Handler.
func (h withPolicyOutput) Handle(ctx context.Context, r slog.Record) error {
	if r.Message != place.PrintMessage && !h.Handler.Enabled(ctx, r.Level) {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}

func isHTTPURL(text string) bool {
	u, err := url.Parse(text)
	return err == nil && u.Host != "" && slices.Contains([]string{"http", "https"}, u.Scheme)
}
