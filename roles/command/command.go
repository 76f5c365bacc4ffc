// Package command is the command line of eucad: flags, help, and the client
// of the administrators' API.
package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"

	"eucad/api/admin"
	"eucad/roles/command/deploy"
	"eucad/roles/config"
)

// A Program is what commands do on this host itself, without asking the eucad
// that runs there.
type Program struct {
	Run    func(ctx context.Context, c config.Config) error           // plays the roles of c
	Purge  func(ctx context.Context, c config.Config) error           // takes all of eucad's off the host
	Doctor func(ctx context.Context, c config.Config) []admin.Finding // looks at the host

	Manual fs.FS // see config.Config

	Simulate SimulateFunc
	Umask    int // with which the process started; the command of eucad sim gets it back

	ShutDown ShutDownFunc
	Firewall func(ctx context.Context, c config.Config) []admin.Finding // checks only the host's firewalls

	// CheckUpgrade says what an upgrade from a version to this one changes on the host.
	CheckUpgrade func(ctx context.Context, c config.Config, from string) []admin.Finding

	Check func(ctx context.Context, c config.Config) ([]admin.Finding, error) // looks at the store

	// CheckContent compares the store with the content.
	CheckContent func(ctx context.Context, c config.Config, deep bool) []admin.Finding

	Report  ReportFunc
	Backup  BackupFunc
	Restore RestoreFunc

	MigrateDatabase MigrateFunc

	// RepairStorage drops damaged data.
	RepairStorage func(context.Context, config.Config, admin.Repair) (admin.Repaired, error)

	// AcceptStorage makes a stopped front end use its objects, images or bucket as they are.
	AcceptStorage func(ctx context.Context, c config.Config, which string) error

	// RepairLabels sets the SELinux labels of a node's files, and returns how many were wrong.
	RepairLabels func(dir string) (int, error)

	// SimulatorOnly refuses hostCommands, whose functions above may then be nil.
	SimulatorOnly bool
}

// Run runs the command line args, of which the first is the program's name,
// and writes to out.
func Run(ctx context.Context, args []string, out io.Writer, p Program) error {
	return runApp(ctx, newApp(out, p), args)
}

func runApp(ctx context.Context, app *cli.App, args []string) error {
	app.Before = useServiceProxy
	args = fromPreviousInstaller(args)
	err := checkOptions(app, args)
	if err == nil {
		err = app.RunContext(ctx, optionsFirst(app, args))
	}
	if err != nil && printsVariables(args) {
		disableCredentials(app.Writer)
	}
	return err
}

func newApp(out io.Writer, p Program) *cli.App {
	app := &cli.App{
		Name:      "eucad",
		Usage:     "a self-hosted cloud that serves Amazon EC2 and the AWS services around it",
		UsageText: "eucad COMMAND [options] [arguments]\neucad --role ROLE [server options]",
		Description: "Every server option can also be set as an environment variable, such as EUCAD_PEER_LISTEN for\n" +
			"--peer-listen. The systemd service reads them from " + deploy.ConfFile + ", which eucad setup writes.",
		HideHelpCommand: true,
		Version:         version(),
		Writer:          out,
		OnUsageError:    usageError,
		Flags:           withNumbers(append([]cli.Flag{new(*dirFlag)}, serveFlags()...)),
		Action: func(c *cli.Context) error {
			if err := fillIn(c, os.Getenv); err != nil {
				return err
			}
			if c.Args().Present() || !c.IsSet("role") {
				return noCommand(c)
			}
			return serve(c, p)
		},
		Commands: []*cli.Command{accountCommand(), auditCommand(), backupCommand(p), caCommand(), checkCommand(p),
			databaseCommand(p), consoleCommand(), ssoCommand(), credentialsCommand(), deletionsCommand(), doctorCommand(p),
			selfTestCommand(),
			automationCommand(), cdkTemplateCommand(), recycleBinCommand(), siteNetworkCommand(), slurmCommand(),
			rebalanceCommand(),
			zoneCommand(),
			eventsCommand(), explainCommand(), frontEndCommand(), reportCommand(p), selinuxCommand(p),
			imageCommand(), installCommand(), instanceCommand(), instancesCommand(), membersCommand(),
			metricsCommand(), nodeCommand(p), orphanCommand(), printCommand(), purgeCommand(p), pxeCommand(),
			replayCommand(), restoreCommand(p), setupCommand(), shutdownCommand(p.ShutDown), slaCommand(), storageCommand(p),
			tasksCommand(), tokenCommand(), topCommand(), traceCommand(), uninstallCommand(), upgradeCommand(),
			usageCommand(), volumeCommand(), poolCommand()},
	}
	complete(app.Commands)
	app.Commands = append(app.Commands, simCommand(p)) // it has its own --dir
	if p.SimulatorOnly {
		refuseHostCommands(app.Commands)
	}
	setHelp(app)
	return app
}

// complete lets --dir stand behind any command, and makes commands refuse what they would not read.
func complete(commands []*cli.Command) {
	for _, c := range commands {
		c.HideHelpCommand, c.OnUsageError = true, usageError
		if len(c.Subcommands) > 0 {
			complete(c.Subcommands)
			if c.Action == nil {
				c.Action = noCommand
				continue
			}
		}
		c.Flags, c.Action = append(withNumbers(c.Flags), new(*dirFlag)), checked(c.Action)
	}
}

// noCommand is what a command with others below it does by itself.
func noCommand(c *cli.Context) error {
	if c.Args().Present() {
		return fmt.Errorf("unknown command %q; run %s --help for a list", c.Args().First(), c.Command.HelpName)
	}
	if c.Command.Name == c.App.Name {
		return cli.ShowAppHelp(c)
	}
	return cli.ShowSubcommandHelp(c)
}

// optionsFirst returns args with the options of the command moved before its
// arguments: the cli package wants them there, people do not.
func optionsFirst(app *cli.App, args []string) []string {
	flags, commands := app.Flags, app.Commands
	at := 1
	for at < len(args) && len(commands) > 0 { // find the command
		if args[at] == "--" {
			return args
		}
		if strings.HasPrefix(args[at], "-") {
			at += width(flags, args[at])
			continue
		}
		i := slices.IndexFunc(commands, func(c *cli.Command) bool { return c.HasName(args[at]) })
		if i < 0 {
			return args
		}
		flags, commands = commands[i].Flags, commands[i].Subcommands
		at++
	}
	if at >= len(args) {
		return args
	}
	var options, rest []string
	for n := 0; at < len(args); at += n {
		switch n = 1; {
		case args[at] == "--":
			return slices.Concat(args[:len(args)-len(rest)-len(options)-(len(args)-at)], options, args[at:at+1], rest,
				args[at+1:])
		case strings.HasPrefix(args[at], "-") && args[at] != "-":
			n = min(width(flags, args[at]), len(args)-at)
			options = append(options, args[at:at+n]...)
		default:
			rest = append(rest, args[at])
		}
	}
	return slices.Concat(args[:len(args)-len(rest)-len(options)], options, rest)
}

// width returns how many arguments an option takes up: two when its value follows it.
func width(flags []cli.Flag, option string) int {
	name := strings.TrimLeft(option, "-")
	for _, f := range flags {
		if f.(cli.DocGenerationFlag).TakesValue() && slices.Contains(f.Names(), name) {
			return 2
		}
	}
	return 1
}

// dirFlag is copied for each command, because the cli package stores the value of its variable in it.
var dirFlag = &cli.StringFlag{Name: "dir", Value: "/var/lib/eucad", Usage: "state `DIRECTORY` of this host",
	EnvVars: []string{"EUCAD_DIR"}}

// dir returns the --dir that was given anywhere on the command line, or else EUCAD_DIR, or else that of the service.
func dir(c *cli.Context) string {
	variable := os.Getenv(deploy.Variable("dir")) // it counts as set at every level
	for _, p := range c.Lineage() {
		if p.IsSet("dir") && p.String("dir") != variable {
			return p.String("dir")
		}
	}
	conf, _ := deploy.ReadConf() // there may be none
	return cmp.Or(variable, conf.Get(deploy.Variable("dir")), dirFlag.Value)
}

func serve(c *cli.Context, p Program) error {
	cfg, err := settings(c)
	if err != nil {
		return err
	}
	cfg.Given, cfg.Manual = givenOptions(c), p.Manual
	if isFrontEnd(cfg) {
		if err := deploy.CheckCloud(cfg); err != nil {
			return err
		}
		ctx, cancel := context.WithCancel(c.Context)
		var recorder sync.WaitGroup
		recorder.Go(func() { deploy.RecordCloudOnceCreated(ctx, cfg.Dir) })
		defer recorder.Wait()
		defer cancel()
	}
	err = p.Run(c.Context, cfg)
	if wrong, ok := errors.AsType[*config.RegionError](err); ok && !c.IsSet("region") { // only the store knew it
		cfg.Region = wrong.Stored
		return p.Run(c.Context, cfg)
	}
	return err
}
