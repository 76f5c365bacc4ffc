package command

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"eucad/api/admin"
	"eucad/roles/deploy"
	"eucad/roles/pxe"
)

func pxeCommand() *cli.Command {
	text := func(name, value, usage string) cli.Flag {
		return &cli.StringFlag{Name: name, Value: value, Usage: usage}
	}
	return &cli.Command{
		Name:  "pxe",
		Usage: "on the front end: have bare machines that boot from the network install Debian, and join as nodes",
		Description: "It serves until it is ended. A machine's first disk is erased, but only if it is in --machines,\n" +
			"or after eucad node approve. Machines are known by their MAC addresses alone: the network must be yours.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "interface", Required: true, Usage: "`DEVICE` to the machines' network"},
			&cli.StringFlag{Name: "mirror", Required: true, Usage: "of Debian: a `URL`, or a directory with an ISO's content"},
			text("range", "", "`FIRST-LAST` of the addresses that they get and keep (default: another DHCP server has them)"),
			text("router", "", "their gateway, with --range"),
			text("dns", "", "their name server, with --range"),
			text("machines", "", "`FILE` with a line for each that is approved: MAC NAME [ZONE]"),
			text("ssh-keys", "", "`FILE` with the public keys that let root in (default: ~/.ssh/id_*.pub)"),
			text("suite", "bookworm", "release of Debian"),
			text("installer", "", "`URL` or directory with linux and initrd.gz of its netboot (default: the mirror's)"),
			text("preseed", "", "`FILE` with answers to the installer, in place of ours"),
			text("append", "", "more for the installer's kernel, such as \"--- console=ttyS0\""),
			text("ipxe", "/usr/lib/ipxe", "`DIRECTORY` with undionly.kpxe and snponly.efi"),
			&cli.IntFlag{Name: "port", Value: 8779, Usage: "of HTTP, by which they get all that"},
			zoneFlag, setFlag, packageFlag,
		},
		Action: servePXE,
	}
}

func servePXE(c *cli.Context) error {
	targets, err := deploy.ParseTargets("machines", "role=node zone="+c.String("zone")+" "+c.String("set"), isSetting)
	if err != nil {
		return err
	}
	packages, err := deploy.ReadPackages(c.Context, c.StringSlice("package"))
	if err != nil {
		return err
	}
	read := func(paths ...string) (text string) {
		for _, path := range paths {
			if b, bad := os.ReadFile(path); path != "" {
				text, err = text+string(b), cmp.Or(err, bad)
			}
		}
		return text
	}
	keys := []string{c.String("ssh-keys")}
	if !c.IsSet("ssh-keys") {
		keys, _ = filepath.Glob(os.Getenv("HOME") + "/.ssh/id_*.pub")
	}
	o := pxe.Options{Dir: dir(c), Device: c.String("interface"), Port: c.Int("port"), Range: c.String("range"),
		Router: c.String("router"), DNS: c.String("dns"), Machines: read(c.String("machines")), Loaders: c.String("ipxe"),
		Mirror: c.String("mirror"), Suite: c.String("suite"), Installer: c.String("installer"), Append: c.String("append"),
		Preseed: read(c.String("preseed")), SSHKeys: read(keys...), Target: targets[0], Package: packages[0]}
	if err != nil {
		return err
	}
	if o.SSHKeys == "" || strings.Contains(o.SSHKeys, "PRIVATE KEY") {
		return errors.New("nobody could log in to the machines: name a file with public keys by --ssh-keys")
	}
	return pxe.Run(c.Context, o)
}

func approveCommand() *cli.Command {
	return &cli.Command{
		Name: "approve", ArgsUsage: "[MAC]",
		Usage: "let eucad pxe erase a machine's first disk and make it a node; without a MAC, list the machines",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "name", Usage: "of the node (default: made of its MAC)"}, zoneFlag,
			&cli.BoolFlag{Name: "again", Usage: "though it was installed before"}, jsonFlag,
		},
		Action: approve,
	}
}

func approve(c *cli.Context) error {
	var cloud admin.Cloud
	if err := admin.NewClient(dir(c)).Call(c.Context, "GET", "/cloud", &cloud); err != nil {
		return err
	}
	register := pxe.Register(dir(c))
	for _, mac := range c.Args().Slice() {
		want := pxe.Machine{MAC: mac, Name: c.String("name"), Zone: c.String("zone")}
		m, err := register.Approve(c.Context, cloud, want, c.Bool("again"))
		if err != nil {
			return err
		}
		if m.State != pxe.Approved {
			return fmt.Errorf("%s is %s as %s; --again erases it once more", m.MAC, m.State, m.Name)
		}
	}
	all, err := register.List(c.Context)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, all)
	}
	t := newTable(c.App.Writer)
	t.row("MAC", "NAME", "ZONE", "ADDRESS", "STATE", "SINCE")
	for _, m := range all {
		t.row(m.MAC, m.Name, m.Zone, string(m.Address.AppendTo(nil)), m.State, ago(m.Since))
	}
	return t.Flush()
}
