package command

import (
	"context"
	"fmt"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func tasksCommand() *cli.Command {
	return &cli.Command{Name: "tasks", Usage: "show the progress of snapshots, images, imports, exports and migrations",
		Flags: []cli.Flag{jsonFlag()}, Action: listTasks}
}

func listTasks(ctx context.Context, c *cli.Command) error {
	return show(ctx, c, "GET", "/tasks", func(t table, all []admin.Task) {
		t.row("ID", "ACCOUNT", "PROGRESS", "WHAT")
		for _, x := range all {
			t.row(x.ID, x.Account, bar(x.Percent), x.What)
		}
	})
}

// bar draws how far something is, as a part of a line.
func bar(percent int64) string {
	return fmt.Sprintf("[%-20s] %2d%%", strings.Repeat("#", int(min(percent, 100)/5)), percent)
}
