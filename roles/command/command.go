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
	"strings"
	"sync"

	"github.com/urfave/cli/v3"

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

func runApp(ctx context.Context, app *cli.Command, args []string) error {
	app.Before, app.ExitErrHandler = useServiceProxy, leaveExitToCaller
	args = fromPreviousInstaller(args)
	err := checkOptions(app, args)
	if err == nil {
		err = app.Run(ctx, args)
	}
	if err != nil && printsVariables(args) {
		disableCredentials(app.Writer)
	}
	return err
}

func newApp(out io.Writer, p Program) *cli.Command {
	app := &cli.Command{
		Name:            "eucad",
		Usage:           "a self-hosted cloud that serves Amazon EC2 and the AWS services around it",
		UsageText:       "eucad COMMAND [options] [arguments]\neucad --role ROLE [server options]",
		Description:     serverVariables,
		HideHelpCommand: true,
		Version:         version(),
		Writer:          out,
		OnUsageError:    usageError,
		Flags:           prepareFlags(append([]cli.Flag{new(*dirFlag)}, serveFlags()...)),
		Action: func(ctx context.Context, c *cli.Command) error {
			if err := fillIn(c, os.Getenv); err != nil {
				return err
			}
			if c.Args().Present() || !c.IsSet("role") {
				return noCommand(ctx, c)
			}
			return serve(ctx, c, p)
		},
		Commands: []*cli.Command{accountCommand(), auditCommand(), backupCommand(p), caCommand(), checkCommand(p),
			databaseCommand(p), consoleCommand(), ssoCommand(), credentialsCommand(), deletionsCommand(), doctorCommand(p),
			selfTestCommand(),
			automationCommand(), cdkTemplateCommand(), recycleBinCommand(), siteNetworkCommand(), slurmCommand(),
			rebalanceCommand(),
			zoneCommand(),
			eventsCommand(), explainCommand(), frontEndCommand(), reportCommand(p), selinuxCommand(p),
			imageCommand(), installCommand(), instanceCommand(), instancesCommand(), membersCommand(),
			metricsCommand(), nodeCommand(p), orphanCommand(), packCommand(), printCommand(), purgeCommand(p), pxeCommand(),
			rdsCommand(),
			replayCommand(), restoreCommand(p), setupCommand(), shutdownCommand(p.ShutDown), slaCommand(), storageCommand(p),
			statusCommand(),
			tasksCommand(), tokenCommand(), topCommand(), traceCommand(), uninstallCommand(), upgradeCommand(),
			usageCommand(), volumeCommand(), poolCommand(), helpCommand()},
	}
	complete(app.Name, app.Commands)
	app.Commands = append(app.Commands, simCommand(p)) // it has its own --dir
	if p.SimulatorOnly {
		refuseHostCommands(app.Commands)
	}
	setHelp(app)
	return app
}

// complete lets --dir stand behind any command, and makes commands refuse what they would not read.
func complete(parent string, commands []*cli.Command) {
	for _, c := range commands {
		c.HideHelpCommand = true
		if len(c.Commands) > 0 {
			path := parent + " " + c.Name
			complete(path, c.Commands)
			c.UsageText = path + " COMMAND [options] [arguments]"
			if c.Action == nil {
				c.Action = noCommand
				continue
			}
			c.UsageText = strings.TrimSpace(path+" [options] "+c.ArgsUsage) + "\n" + c.UsageText
		}
		c.Flags, c.Action = prepareFlags(append(c.Flags, new(*dirFlag))), checked(c.Action)
	}
}

// noCommand is what a command with others below it does by itself.
func noCommand(_ context.Context, c *cli.Command) error {
	if c.Args().Present() {
		return unknownCommand(c.FullName(), c.Args().First())
	}
	if c == c.Root() {
		return cli.ShowRootCommandHelp(c)
	}
	return cli.ShowSubcommandHelp(c)
}

func unknownCommand(parent, name string) error {
	return fmt.Errorf("unknown command %q; run %s --help for a list", name, parent)
}

// dirFlag is copied for each command, because the cli package stores the value in it.
var dirFlag = &cli.StringFlag{Name: "dir", Value: "/var/lib/eucad", Usage: "state `DIRECTORY` of this host",
	Sources: cli.EnvVars("EUCAD_DIR")}

// dir returns the --dir that was given anywhere on the command line, or else EUCAD_DIR, or else that of the service.
func dir(c *cli.Command) string {
	variable := os.Getenv(deploy.Variable("dir")) // it counts as set at every level
	for _, p := range c.Lineage() {
		if p.IsSet("dir") && p.String("dir") != variable {
			return p.String("dir")
		}
	}
	conf, _ := deploy.ReadConf() // there may be none
	return cmp.Or(variable, conf.Get(deploy.Variable("dir")), dirFlag.Value)
}

func serve(ctx context.Context, c *cli.Command, p Program) error {
	cfg, err := settings(c)
	if err != nil {
		return err
	}
	cfg.Given, cfg.Manual = givenOptions(c), p.Manual
	if isFrontEnd(cfg) {
		if err := deploy.CheckCloud(cfg); err != nil {
			return err
		}
		ctx, cancel := context.WithCancel(ctx)
		var recorder sync.WaitGroup
		recorder.Go(func() { deploy.RecordCloudOnceCreated(ctx, cfg.Dir) })
		defer recorder.Wait()
		defer cancel()
	}
	err = p.Run(ctx, cfg)
	if wrong, ok := errors.AsType[*config.RegionError](err); ok && !c.IsSet("region") { // only the store knew it
		cfg.Region = wrong.Stored
		return p.Run(ctx, cfg)
	}
	return err
}
