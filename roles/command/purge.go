package command

import (
	"context"
	"os"
	"path/filepath"

	"github.com/urfave/cli/v3"

	"eucad/roles/command/deploy"
	"eucad/roles/config"
)

func purgeCommand(p Program) *cli.Command {
	return destroying(p.planPurge, &cli.Command{
		Name:  "purge",
		Usage: "delete all of eucad's guests, disks, network devices and state from this host (stop eucad first)",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "libvirt", Usage: "`PATH` of libvirtd's socket (default: libvirt's standard location)"},
		},
	})
}

func (p Program) planPurge(ctx context.Context, c *cli.Command) (destruction, error) {
	cfg := config.Default()
	cfg.Dir, cfg.Libvirt = dir(c), c.String("libvirt")
	items := []string{"eucad's guests, with their local disks", "eucad's network devices and firewall rules"}
	entries, _ := os.ReadDir(cfg.Dir) // the purge reports a directory that it cannot use
	for _, e := range entries {
		items = append(items, filepath.Join(cfg.Dir, e.Name()))
	}
	return destruction{summary: "This permanently deletes all instances, images and accounts on this host", items: items,
		run: func(ctx context.Context, c *cli.Command) error {
			if err := p.Purge(ctx, cfg); err != nil {
				return err
			}
			return deploy.ForgetCloud(cfg.Dir)
		}}, nil
}
