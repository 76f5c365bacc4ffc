package command

import (
	"context"
	"fmt"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func tasksCommand() *cli.Command {
	return &cli.Command{Name: "tasks", Flags: []cli.Flag{jsonFlag()}, Action: listTasks,
		Usage: "show the progress of snapshots, images, imports, exports, migrations and moves between pools"}
}

func listTasks(ctx context.Context, c *cli.Command) error {
	return show(ctx, c, "GET", "/tasks", func(t table, all []admin.Task) {
		n := lookUpNames(ctx, c, all, func(x admin.Task) (string, string) { return x.Account, x.ID })
		t.row("ID", "ACCOUNT", "PROGRESS", "WHAT", "NAME")
		for _, x := range all {
			t.row(x.ID, n.account(x.Account), bar(x.Percent), x.What, n.resource(x.ID))
		}
	})
}

// bar draws how far something is, as a part of a line.
func bar(percent int64) string {
	return fmt.Sprintf("[%-20s] %2d%%", strings.Repeat("#", int(min(percent, 100)/5)), percent)
}
