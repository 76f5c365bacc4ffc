package command

import (
	"context"
	"fmt"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func groupsCommand() *cli.Command {
	return &cli.Command{Name: "groups", Usage: "list the migration groups, with their nodes' CPUs and their baselines",
		Flags: []cli.Flag{jsonFlag()}, Action: listMigrationGroups}
}

func listMigrationGroups(ctx context.Context, c *cli.Command) error {
	return show(ctx, c, "GET", "/migration-groups", func(t table, groups []admin.MigrationGroup) {
		t.row("GROUP", "BASELINE", "NODE", "CPU", "GUESTS GET", "NOTE")
		for _, g := range groups {
			for _, n := range g.Nodes {
				note := n.BelowBaseline
				if g.Name == "" {
					note = "reports no CPU"
				}
				t.row(g.Name, g.Baseline.Model, n.Name, n.CPU.Model, n.Setting, note)
			}
		}
	})
}

func baselineCommand() *cli.Command {
	return &cli.Command{Name: "baseline", ArgsUsage: "GROUP", Action: updateBaseline,
		Usage: "set a migration group's CPU baseline to what all its nodes have now",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "dry-run", Usage: "only show what would change"}, jsonFlag()}}
}

func updateBaseline(ctx context.Context, c *cli.Command) error {
	group, err := argument(c)
	if err != nil {
		return err
	}
	q := given(c, "dry-run")
	q.Set("group", group)
	return show(ctx, c, "POST", "/migration-groups/baseline?"+q.Encode(), func(t table, b admin.BaselineChange) {
		if b.From == b.To && len(b.Added)+len(b.Removed) == 0 {
			t.row("the baseline " + b.To + " is up to date")
			return
		}
		t.row("model", fmt.Sprintf("from %s to %s", b.From, b.To))
		t.row("added", strings.Join(b.Added, " "))
		t.row("removed", strings.Join(b.Removed, " "))
		if c.Bool("dry-run") {
			t.row("nothing was changed")
		} else {
			t.row("guests get the new baseline at their next start")
		}
	})
}
