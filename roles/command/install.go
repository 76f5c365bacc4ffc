package command

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"eucad/roles/deploy"
)

var (
	sshFlag = &cli.StringFlag{Name: "ssh", Value: "ssh",
		Usage: "`COMMAND` that logs in, such as \"ssh -l me -J head\""}
	dryRunFlag  = &cli.BoolFlag{Name: "dry-run", Usage: "look at the hosts, and change nothing"}
	packageFlag = &cli.StringSliceFlag{Name: "package",
		Usage: "eucad's .deb or .rpm, a `FILE` for each kind of host (default: the one that this host has)"}
	zoneFlag = &cli.StringFlag{Name: "zone", Usage: "their availability zone (default: the only one)"}
	setFlag  = &cli.StringFlag{Name: "set",
		Usage: "more `SETTINGS` of theirs, such as \"public-interface=eth1 log=debug\""}
)

func installCommand() *cli.Command {
	return &cli.Command{
		Name: "install", ArgsUsage: "[USER@]HOST…",
		Usage: "on the front end: check hosts, install eucad on them over SSH, and have them join",
		Description: "It logs in by your own ssh, as root or as somebody who may sudo without a password. Hosts need\n" +
			"a mirror of their distribution, unless they have libvirt. It is safe to run again.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "role", Value: "node", Usage: "node; cluster, the head of a zone; or cluster,node"},
			zoneFlag, setFlag,
			&cli.StringFlag{Name: "hosts",
				Usage: "`FILE` with a line for each: HOST [role=ROLE] [zone=ZONE] [SETTING=VALUE…]"},
			packageFlag, sshFlag, dryRunFlag, jsonFlag,
		},
		Action: func(c *cli.Context) error {
			list := strings.Join(c.Args().Slice(), "\n")
			if c.IsSet("hosts") {
				b, err := os.ReadFile(c.String("hosts"))
				if err != nil {
					return err
				}
				list += "\n" + string(b)
			}
			all := "role=" + c.String("role") + " zone=" + c.String("zone") + " " + c.String("set")
			targets, err := deploy.ParseTargets(list, all, isSetting)
			if err != nil {
				return err
			}
			return deployed(c, func(d *deploy.Deployment) error { return d.Install(c.Context, targets) })
		},
	}
}

func isSetting(name string) bool {
	return name != "token" &&
		slices.ContainsFunc(append(serveFlags(), dirFlag), func(f cli.Flag) bool { return f.Names()[0] == name })
}

func upgradeCommand() *cli.Command {
	return &cli.Command{
		Name: "upgrade", ArgsUsage: "[PACKAGE…]",
		Usage: "on the front end: roll a version over the cloud, while its guests run",
		Description: "One zone at a time: one node, the other nodes, the head; at last the front end, after a backup.\n" +
			"A host on which the version does not start goes back by itself, and the upgrade stops there.\n" +
			"Without a PACKAGE the hosts get the version of this one.",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "back", Usage: "take the last upgrade back, as far as it has come"},
			packageFlag, sshFlag, dryRunFlag, jsonFlag,
		},
		Action: func(c *cli.Context) error {
			return deployed(c, func(d *deploy.Deployment) error {
				if d.Packages = append(d.Packages, c.Args().Slice()...); c.Bool("back") {
					return d.GoBack(c.Context)
				}
				return d.Upgrade(c.Context)
			})
		},
	}
}

func uninstallCommand() *cli.Command {
	return &cli.Command{
		Name: "uninstall", ArgsUsage: "HOST…",
		Usage: "on the front end: let empty hosts out of the cloud, and take all of eucad's off them",
		Flags: []cli.Flag{sshFlag, dryRunFlag, jsonFlag},
		Action: func(c *cli.Context) error {
			if !c.Args().Present() {
				return errors.New("usage: eucad uninstall [options] HOST…")
			}
			return deployed(c, func(d *deploy.Deployment) error { return d.Uninstall(c.Context, c.Args().Slice()) })
		},
	}
}

// deployed does something with hosts, and shows how far each one is.
func deployed(c *cli.Context, do func(*deploy.Deployment) error) error {
	b := board{out: c.App.Writer}
	if out, ok := terminal(c); c.Bool("json") {
		b.out = c.App.ErrWriter
	} else if ok {
		_, b.height, _ = term.GetSize(int(out.Fd()))
	}
	err := do(&deploy.Deployment{Dir: dir(c), SSH: c.String("ssh"), Packages: c.StringSlice("package"),
		DryRun: c.Bool("dry-run"), Tell: b.tell})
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
