package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/roles/command/deploy"
	"eucad/roles/command/pxe"
	"eucad/store/base/distro"
	"eucad/store/base/textfile"
)

func pxeCommand() *cli.Command {
	text := func(name, value, usage string) cli.Flag {
		return &cli.StringFlag{Name: name, Value: value, Usage: usage}
	}
	return destroying(planPXE, &cli.Command{
		Name:  "pxe",
		Usage: "install Debian and eucad on bare-metal machines by network boot (run on the front end)",
		Description: "The server runs until you stop it. It erases a machine's first disk only if the machine is listed\n" +
			"in --machines or was approved with eucad node approve. Machines are identified only by their MAC\n" +
			"addresses, so use a trusted network.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "interface", Required: true, Usage: "network `INTERFACE` that is connected to the machines"},
			&cli.StringFlag{Name: "mirror", Required: true, Usage: "Debian mirror: a `URL`, or a directory with the contents " +
				"of an installation ISO"},
			text("range", "", "range `FIRST-LAST` of permanent IP addresses for the machines (default: use an existing DHCP "+
				"server)"),
			text("router", "", "default gateway `ADDRESS` for the machines (needs --range)"),
			text("dns", "", "DNS server `ADDRESS` for the machines (needs --range)"),
			text("machines", "", "`FILE` of approved machines, one per line: MAC NAME [ZONE]; removing a line "+
				"withdraws its approval"),
			text("ssh-keys", "", "`FILE` with the SSH public keys for root, in OpenSSH, RFC 4716 or PEM format "+
				"(default: ~/.ssh/id_*.pub)"),
			text("suite", "bookworm", "Debian `RELEASE` to install"),
			text("installer", "", "`URL` or directory with the netboot installer's linux and initrd.gz (default: from the "+
				"mirror)"),
			text("firmware", "", "Debian's firmware.cpio.gz `FILE`, for network cards and disks that need firmware"),
			text("preseed", "", "preseed `FILE` whose answers override the built-in ones"),
			text("append", "", "extra kernel `PARAMETERS` for the installer, such as \"--- console=ttyS0\""),
			text("ipxe", distro.Host().Get("ipxe-dir"), "`DIRECTORY` with iPXE's undionly.kpxe and snponly.efi"),
			&cli.IntFlag{Name: "port", Value: 8779, Usage: "HTTP `PORT` from which the machines download the installer and " +
				"packages"},
			zoneFlag, setFlag, packageFlag,
		},
	})
}

const erasesMachines = "This lets eucad pxe erase the first disk of"

func planPXE(_ context.Context, c *cli.Command) (destruction, error) {
	d := destruction{run: servePXE}
	if c.String("machines") == "" { // eucad node approve asks
		return d, nil
	}
	f, err := textfile.Read(c.String("machines"))
	if err != nil {
		return d, fmt.Errorf("--machines: %w", err)
	}
	d.summary = erasesMachines + " those of these machines that it has not installed yet"
	for _, line := range f.Lines() {
		d.items = append(d.items, line.Text)
	}
	return d, nil
}

func servePXE(ctx context.Context, c *cli.Command) error {
	targets, err := deploy.ParseTargets([]textfile.Line{{Text: "machines"}},
		"role=node zone="+c.String("zone")+" "+c.String("set"), isSetting)
	if err != nil {
		return err
	}
	if targets[0].IsFrontEnd() {
		return errors.New("eucad pxe cannot install front ends, because its network is not trusted with their keys; " +
			"use eucad install")
	}
	keyFiles := []string{c.String("ssh-keys")}
	if !c.IsSet("ssh-keys") {
		keyFiles, _ = filepath.Glob(os.Getenv("HOME") + "/.ssh/id_*.pub")
	}
	keys, err := pxe.ReadKeys(keyFiles)
	if err != nil {
		return fmt.Errorf("--ssh-keys: %w", err)
	}
	preseed, err := pxe.ReadPreseed(c.String("preseed"))
	if err != nil {
		return fmt.Errorf("--preseed: %w", err)
	}
	packages, err := deploy.ReadPackages(ctx, c.StringSlice("package"))
	if err != nil {
		return err
	}
	return pxe.Run(ctx, pxe.Options{Dir: dir(c), Device: c.String("interface"), Port: c.Int("port"),
		Range: c.String("range"), Router: c.String("router"), DNS: c.String("dns"), Machines: c.String("machines"),
		Loaders: c.String("ipxe"), Mirror: c.String("mirror"), Suite: c.String("suite"), Installer: c.String("installer"),
		Append: c.String("append"), Preseed: preseed, SSHKeys: keys, Target: targets[0], Package: packages[0],
		Firmware: c.String("firmware")})
}

func approveCommand() *cli.Command {
	return destroying(planApproval, &cli.Command{
		Name: "approve", ArgsUsage: "[MAC…]",
		Usage: "allow eucad pxe to erase a machine's first disk and install it as a node; without MAC, list machines",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "name", Usage: "host `NAME` of the node (default: derived from its MAC address)"}, zoneFlag,
			&cli.BoolFlag{Name: "again", Usage: "reinstall a machine that is already installed"},
			&cli.BoolFlag{Name: "withdraw", Usage: "withdraw the approval, so that the machine is not erased"}, jsonFlag(),
		},
	})
}

func planApproval(ctx context.Context, c *cli.Command) (destruction, error) {
	if c.Bool("withdraw") {
		return destruction{run: approve}, nil
	}
	return naming(erasesMachines, approve)(ctx, c)
}

func approveMachines(ctx context.Context, c *cli.Command, register pxe.Register) error {
	var cloud admin.Cloud
	if err := admin.NewClient(dir(c)).Call(ctx, "GET", "/cloud", &cloud); err != nil {
		return err
	}
	for _, mac := range c.Args().Slice() {
		want := pxe.Machine{MAC: mac, Name: c.String("name"), Zone: c.String("zone")}
		m, err := register.Approve(ctx, cloud, want, c.Bool("again"))
		if err != nil {
			return err
		}
		if m.State != pxe.Approved {
			return fmt.Errorf("%s is already %s as %s; use --again to erase and reinstall it", m.MAC, m.State, m.Name)
		}
	}
	return nil
}

func withdrawMachines(ctx context.Context, c *cli.Command, register pxe.Register) error {
	if !c.Args().Present() || c.Bool("again") || c.IsSet("name") || c.IsSet("zone") {
		return errors.New("usage: eucad node approve --withdraw MAC…")
	}
	for _, mac := range c.Args().Slice() {
		m, err := register.Withdraw(ctx, mac)
		if err != nil {
			return err
		}
		if m.Listed {
			fmt.Fprintf(c.ErrWriter, "warning: also remove %s from --machines, or the next start of eucad pxe "+
				"approves it again\n", m.MAC)
		}
	}
	return nil
}

func approve(ctx context.Context, c *cli.Command) error {
	register := pxe.Register(dir(c))
	change := approveMachines
	if c.Bool("withdraw") {
		change = withdrawMachines
	}
	if err := change(ctx, c, register); err != nil {
		return err
	}
	all, err := register.List(ctx)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, all)
	}
	t := newTable(c.Writer)
	t.row("MAC", "NAME", "ZONE", "ADDRESS", "STATE", "SINCE")
	for _, m := range all {
		t.row(m.MAC, m.Name, m.Zone, string(m.Address.AppendTo(nil)), m.State, ago(m.Since))
	}
	err = t.Flush()
	for _, m := range all {
		if m.Problem != "" {
			fmt.Fprintf(c.Writer, "%s: the installation failed: %s\n", m.MAC, harmless(m.Problem, ""))
		}
	}
	return err
}
