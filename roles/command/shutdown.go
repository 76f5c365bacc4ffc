package command

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v3"

	"eucad/roles/command/deploy"
	"eucad/roles/config"
)

// A ShutDownFunc shuts down the guests of this host, and returns their instance IDs.
type ShutDownFunc func(ctx context.Context, c config.Config) (clean, forced []string, err error)

func shutdownCommand(shutDown ShutDownFunc) *cli.Command {
	return &cli.Command{
		Name:  "shutdown-guests",
		Usage: "shut down this host's guests until eucad starts again (systemd runs this when the host shuts down)",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "libvirt", Usage: "`PATH` of libvirtd's socket (default: libvirt's standard location)",
				Sources: cli.EnvVars(deploy.Variable("libvirt"))},
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			cfg := config.Default()
			cfg.Dir, cfg.Libvirt = dir(c), c.String("libvirt")
			clean, forced, err := shutDown(ctx, cfg)
			if err != nil {
				return err
			}
			for _, id := range forced {
				fmt.Fprintf(c.Writer, "%s did not shut down and was powered off\n", id)
			}
			fmt.Fprintf(c.Writer, "guests shut down: %d, powered off: %d; they start again when eucad starts\n",
				len(clean), len(forced))
			return nil
		},
	}
}
