package command

import (
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"eucad/api/admin"
)

func tasksCommand() *cli.Command {
	return &cli.Command{Name: "tasks", Usage: "show how far snapshots, images, imports, exports and moves are",
		Flags: []cli.Flag{jsonFlag}, Action: listTasks}
}

func listTasks(c *cli.Context) error {
	var all []admin.Task
	if err := admin.NewClient(dir(c)).Call(c.Context, "GET", "/tasks", &all); err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, all)
	}
	w := tabwriter.NewWriter(c.App.Writer, 0, 8, 2, ' ', 0)
	fmt.Fprintln(w, "ID\tACCOUNT\tPROGRESS\tWHAT")
	for _, t := range all {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", t.ID, t.Account, bar(t.Percent), t.What)
	}
	return w.Flush()
}

// bar draws how far something is, as a part of a line.
func bar(percent int64) string {
	return fmt.Sprintf("[%-20s] %2d%%", strings.Repeat("#", int(percent/5)), percent)
}
