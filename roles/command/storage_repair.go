package command

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v3"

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
		Commands: []*cli.Command{
			kind("messages", "drop damaged messages and pending notifications"),
			kind("objects", "delete damaged versions of objects and parts of uploads"),
			kind("snapshots", "replace damaged blocks of snapshots with zeros"),
			kind("telemetry", "drop damaged log events and points of metrics"),
		},
	}
}

func (p Program) planRepair(ctx context.Context, c *cli.Command) (destruction, error) {
	d := destruction{run: func(ctx context.Context, c *cli.Command) error {
		out, err := p.RepairStorage(ctx, here(c), admin.Repair{What: c.Name, DryRun: c.Bool("dry-run")})
		if err != nil {
			return err
		}
		return printRepair(c, out)
	}}
	if c.Bool("dry-run") || c.Bool("yes") { // the repair lists what it drops, and a preview would read all data twice
		return d, nil
	}
	found, err := p.RepairStorage(ctx, here(c), admin.Repair{What: c.Name, DryRun: true})
	if len(found.Lines) == 0 {
		return destruction{run: func(_ context.Context, c *cli.Command) error { return printRepair(c, found) }}, err
	}
	d.summary, d.items = "This permanently drops damaged data. The repair will have", found.Lines
	return d, err
}

func printRepair(c *cli.Command, out admin.Repaired) error {
	prefix := ""
	if c.Bool("dry-run") {
		prefix = "would have "
	}
	for _, line := range out.Lines {
		fmt.Fprintln(c.Writer, prefix+harmless(line, ""))
	}
	switch {
	case out.Failure != "":
		return fmt.Errorf("repair %s: %s", c.Name, harmless(out.Failure, "\n"))
	case len(out.Lines) == 0:
		fmt.Fprintln(c.Writer, "Found nothing to drop.")
	case !c.Bool("dry-run"):
		fmt.Fprintln(c.Writer, "Repaired. Earlier backups may hold the only copy of the dropped data.")
	}
	return nil
}
