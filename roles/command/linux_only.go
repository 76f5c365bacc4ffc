package command

import (
	"context"
	"fmt"
	"slices"

	"github.com/urfave/cli/v3"
)

// hostCommands work on a real host or install one. The others simulate, or only call a running eucad.
var hostCommands = []string{"backup", "check", "database", "doctor", "install", "purge", "pxe", "restore", "setup",
	"report", "setup-selinux", "shutdown-guests", "slurm", "storage", "uninstall", "upgrade"}

// refuseHostCommands makes them fail before they change anything.
func refuseHostCommands(commands []*cli.Command) {
	for _, c := range commands {
		if slices.Contains(hostCommands, c.Name) {
			c.Before = func(context.Context, *cli.Command) (context.Context, error) {
				return nil, fmt.Errorf("%s needs Linux; on this system, use eucad sim, replay or trace", c.Name)
			}
		}
	}
}
