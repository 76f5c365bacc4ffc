package command

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/urfave/cli/v3"

	"eucad/hyper/selinux"
	"eucad/roles/command/deploy"
)

func selinuxCommand(p Program) *cli.Command {
	return &cli.Command{
		Name:  "setup-selinux",
		Usage: "install or renew eucad's SELinux module on this node, and repair the labels of guests' files",
		Description: "eucad setup and package upgrades install the module by themselves. Guests keep running.\n" +
			"If eucad was started without the module, restart it afterwards.",
		Action: func(ctx context.Context, c *cli.Command) error {
			did, err := setUpSELinux(ctx, c, p)
			if err == nil {
				fmt.Fprintln(c.Writer, did)
			}
			return err
		},
	}
}

func setUpSELinux(ctx context.Context, c *cli.Command, p Program) (did string, err error) {
	if os.Geteuid() != 0 {
		return "", errors.New("eucad setup-selinux needs root")
	}
	if conf, err := deploy.ReadConf(); err == nil && !conf.RunsGuests() {
		return "no SELinux module is needed: the settings in " + deploy.ConfFile + " run no guests", nil
	}
	installed, err := selinux.Install(ctx, dir(c))
	if err != nil {
		return "", err
	}
	repaired, err := p.RepairLabels(dir(c))
	switch s := selinux.Inspect(dir(c)); {
	case installed:
		did = "installed eucad's SELinux module"
	case !s.Enabled:
		return "nothing to do: SELinux is disabled", nil
	case s.Current:
		did = "eucad's SELinux module is up to date"
	default:
		did = "installed no SELinux module, because " + selinux.SitePolicyFile + " exists"
	}
	return fmt.Sprintf("%s; labels repaired: %d", did, repaired), err
}
