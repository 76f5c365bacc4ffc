package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/urfave/cli/v3"
	"golang.org/x/term"

	"eucad/api/admin"
	"eucad/roles/command/deploy"
	"eucad/store/base/textfile"
)

var (
	sshFlag = &cli.StringFlag{Name: "ssh", Value: "ssh",
		Usage: "SSH `COMMAND` to use, such as \"ssh -l me -J head\""}
	dryRunFlag  = &cli.BoolFlag{Name: "dry-run", Usage: "check the hosts without changing them"}
	packageFlag = &cli.StringSliceFlag{Name: "package",
		Usage: "eucad .deb or .rpm `FILE`; repeat for each package format and architecture (default: this host's package)"}
	zoneFlag = &cli.StringFlag{Name: "zone", Usage: "availability `ZONE` of the new hosts (default: the only zone)"}
	setFlag  = &cli.StringFlag{Name: "set",
		Usage: "extra eucad `SETTINGS` for the new hosts, such as \"public-interface=eth1 log=debug\""}
)

func installCommand() *cli.Command {
	return &cli.Command{
		Name: "install", ArgsUsage: "[USER@]HOST…",
		Usage: "install eucad on other hosts over SSH and join them to the cloud (run on the front end)",
		Description: "The command uses your ssh client, and must log in as root or as a user with passwordless sudo.\n" +
			"Hosts without libvirt need access to a package mirror. It is safe to run the command again.\n" +
			"A further front end gets this one's settings, the files that they name, and its passwords.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "role", Value: "node", Usage: "`ROLE` of the hosts: node, cluster (the head of a zone), " +
				"cluster,node, frontend, or all"},
			zoneFlag, setFlag,
			&cli.StringFlag{Name: "hosts",
				Usage: "`FILE` with one host per line: HOST [role=ROLE] [zone=ZONE] [SETTING=VALUE…]"},
			packageFlag, sshFlag, dryRunFlag, jsonFlag(),
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			var list []textfile.Line
			for _, host := range c.Args().Slice() {
				list = append(list, textfile.Line{Text: host})
			}
			if c.IsSet("hosts") {
				f, err := textfile.Read(c.String("hosts"))
				if err != nil {
					return fmt.Errorf("--hosts: %w", err)
				}
				list = append(list, f.Lines()...)
			}
			all := "role=" + c.String("role") + " zone=" + c.String("zone") + " " + c.String("set")
			targets, err := deploy.ParseTargets(list, all, isSetting)
			if err != nil {
				return err
			}
			return deployed(ctx, c, func(d *deploy.Deployment) error { return d.Install(ctx, targets) })
		},
	}
}

func isSetting(name string) bool {
	return name != "token" &&
		slices.ContainsFunc(append(serveFlags(), dirFlag), func(f cli.Flag) bool { return slices.Contains(f.Names(), name) })
}

func upgradeCommand() *cli.Command {
	return &cli.Command{
		Name: "upgrade", ArgsUsage: "[PACKAGE…]",
		Usage: "upgrade all hosts while their instances keep running (run on the front end)",
		Description: "It first lists the release's upgrade steps that affect this cloud, and asks if there are any.\n" +
			"Zones are upgraded one at a time: first one node, then the other nodes, then each head. After a\n" +
			"backup the front ends follow: each standby, and then the leader, which first hands the lead over.\n" +
			"If the new version does not start on a host, that host rolls back and the upgrade stops.\n" +
			"Without PACKAGE, the hosts get this front end's version.",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "rollback", Usage: "roll back the last upgrade, even if it is incomplete"},
			packageFlag, sshFlag, dryRunFlag, jsonFlag(), yesFlag(),
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			return deployed(ctx, c, func(d *deploy.Deployment) error {
				if d.Packages = append(d.Packages, c.Args().Slice()...); c.Bool("rollback") {
					return d.GoBack(ctx)
				}
				return d.Upgrade(ctx)
			})
		},
	}
}

func uninstallCommand() *cli.Command {
	return destroying(naming("This deletes eucad's package, settings and state from", uninstall), &cli.Command{
		Name: "uninstall", ArgsUsage: "HOST…",
		Usage: "remove empty hosts from the cloud and uninstall eucad from them (run on the front end)",
		Flags: []cli.Flag{sshFlag, dryRunFlag, jsonFlag()},
	})
}

func uninstall(ctx context.Context, c *cli.Command) error {
	if !c.Args().Present() {
		return errors.New("usage: eucad uninstall [options] HOST…")
	}
	return deployed(ctx, c, func(d *deploy.Deployment) error { return d.Uninstall(ctx, c.Args().Slice()) })
}

// deployed does something with hosts, and shows how far each one is.
func deployed(ctx context.Context, c *cli.Command, do func(*deploy.Deployment) error) error {
	b := board{out: c.Writer}
	if out, ok := terminal(c); c.Bool("json") {
		b.out = c.ErrWriter
	} else if ok {
		_, b.height, _ = term.GetSize(int(out.Fd()))
	}
	confirm := func(steps []admin.Finding) error {
		b.height = 0 // the board's lines are no longer the last ones
		return confirmSteps(ctx, c, steps)
	}
	err := do(&deploy.Deployment{Dir: dir(c), SSH: c.String("ssh"), Packages: c.StringSlice("package"),
		DryRun: c.Bool("dry-run"), Tell: b.tell, Confirm: confirm})
	if c.Bool("json") {
		return errors.Join(printJSON(c, b.hosts), err)
	}
	for _, h := range b.hosts {
		for _, f := range h.Findings {
			fmt.Fprintf(b.out, "%s: %s\n", h.Host, harmless(f.What, ""))
			if f.Fix != "" {
				fmt.Fprintln(b.out, "      fix:", harmless(f.Fix, ""))
			}
		}
	}
	return err
}

// A board has a line for each host: on a terminal it changes, elsewhere another one is added.
type board struct {
	out    io.Writer
	height int // of the terminal; 0 for none

	mu    sync.Mutex
	hosts []deploy.Progress
}

func (b *board) tell(p deploy.Progress) {
	b.mu.Lock()
	defer b.mu.Unlock()
	line := fmt.Sprintf("%-24s %s", p.Host, harmless(p.Step, ""))
	at := slices.IndexFunc(b.hosts, func(o deploy.Progress) bool { return o.Host == p.Host })
	if at < 0 {
		b.hosts = append(b.hosts, p)
	} else {
		b.hosts[at] = p
	}
	if at < 0 || len(b.hosts) >= b.height {
		fmt.Fprintln(b.out, line)
		return
	}
	fmt.Fprintf(b.out, "\033[%dF\033[K%.79s\033[%[1]dE", len(b.hosts)-at, line) // up, anew, and down again
}
