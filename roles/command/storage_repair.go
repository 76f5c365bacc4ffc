package command

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"eucad/api/admin"
)

func repairCommand(p Program) *cli.Command {
	kind := func(name, usage string) *cli.Command {
		return destroying(p.planRepair, &cli.Command{Name: name, Usage: usage,
			Flags: []cli.Flag{&cli.BoolFlag{Name: "dry-run", Usage: "only list what would be dropped"}}})
	}
	return &cli.Command{
		Name:  "repair",
		Usage: "drop the data that eucad check --deep finds damaged, and keep the rest",
		Description: "A repair lists what it drops, and cannot be undone. If a backup has the data, restore it instead.\n" +
			"Run it on the front end while eucad is running. It tells you if eucad must be stopped.",
		Subcommands: []*cli.Command{
			kind("messages", "drop damaged messages and pending notifications"),
			kind("objects", "delete damaged versions of objects and parts of uploads"),
			kind("snapshots", "replace damaged blocks of snapshots with zeros"),
			kind("telemetry", "drop damaged log events and points of metrics"),
		},
	}
}

func (p Program) planRepair(c *cli.Context) (destruction, error) {
	d := destruction{run: func(c *cli.Context) error {
		out, err := p.RepairStorage(c.Context, here(c), admin.Repair{What: c.Command.Name, DryRun: c.Bool("dry-run")})
		if err != nil {
			return err
		}
		return printRepair(c, out)
	}}
	if c.Bool("dry-run") || c.Bool("yes") { // the repair lists what it drops, and a preview would read all data twice
		return d, nil
	}
	found, err := p.RepairStorage(c.Context, here(c), admin.Repair{What: c.Command.Name, DryRun: true})
	if len(found.Lines) == 0 {
		return destruction{run: func(c *cli.Context) error { return printRepair(c, found) }}, err
	}
	d.summary, d.items = "This permanently drops damaged data. The repair will have", found.Lines
	return d, err
}

func printRepair(c *cli.Context, out admin.Repaired) error {
	prefix := ""
	if c.Bool("dry-run") {
		prefix = "would have "
	}
	for _, line := range out.Lines {
		fmt.Fprintln(c.App.Writer, prefix+harmless(line, ""))
	}
	switch {
	case out.Failure != "":
		return fmt.Errorf("repair %s: %s", c.Command.Name, harmless(out.Failure, "\n"))
	case len(out.Lines) == 0:
		fmt.Fprintln(c.App.Writer, "Found nothing to drop.")
	case !c.Bool("dry-run"):
		fmt.Fprintln(c.App.Writer, "Repaired. Earlier backups may hold the only copy of the dropped data.")
	}
	return nil
}
