package command

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func nodeCommand(p Program) *cli.Command {
	return &cli.Command{
		Name:  "node",
		Usage: "list, drain and remove nodes, and reclaim a workstation or batch node",
		Commands: []*cli.Command{
			{Name: "list", Usage: "list nodes with their capacity and usage", Flags: []cli.Flag{jsonFlag()},
				Action: listNodes},
			{Name: "capacity",
				Usage:     "show how many more instances of each type fit in each zone, or on one node",
				ArgsUsage: "[NAME]", Action: showRoom,
				Flags: []cli.Flag{&cli.StringFlag{Name: "type", Usage: "show only instance types that match `PATTERN`, such as " +
					"t3.*"},
					jsonFlag()}},
			approveCommand(), groupsCommand(), baselineCommand(),
			{Name: "cordon", Usage: "stop placing new instances on a node; existing instances stay", ArgsUsage: "NAME",
				Flags: []cli.Flag{jsonFlag()}, Action: cordonNode},
			{Name: "uncordon", Usage: "resume placing instances on a node", ArgsUsage: "NAME",
				Flags: []cli.Flag{jsonFlag()}, Action: cordonNode},
			{
				Name: "drain", ArgsUsage: "NAME",
				Usage: "cordon a node and move its instances away, by live migration if possible and otherwise by a restart",
				Flags: []cli.Flag{
					&cli.BoolFlag{Name: "dry-run", Usage: "only list what would live-migrate, restart or stay, and why"},
					&cli.BoolFlag{Name: "live", Usage: "use only live migration; instances that cannot be live-migrated stay"},
					&cli.BoolFlag{Name: "restart", Usage: "shut down all running instances and start them on other nodes"},
					&cli.BoolFlag{Name: "stop", Usage: "stop all instances instead of moving them"}, jsonFlag()},
				Action: drainOrPreview,
			},
			reclaimCommand(p.ShutDown), lendCommand(), lendingCommand(), maintainCommand(),
			destroying(planNodeRemoval, &cli.Command{Name: "remove", ArgsUsage: "NAME",
				Usage: "remove an empty node, or a head of a zone, from the cloud",
				Flags: []cli.Flag{&cli.BoolFlag{Name: "lost",
					Usage: "the host is permanently lost: give up the disks that are stored on it, and stop its instances"}}}),
		},
	}
}

func listNodes(ctx context.Context, c *cli.Command) error {
	var all []admin.Node
	if err := admin.NewClient(dir(c)).Call(ctx, "GET", "/nodes", &all); err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, all)
	}
	w := tabwriter.NewWriter(c.Writer, 0, 8, 2, ' ', 0)
	head := func(string) string { return "" } // the column is only for clouds with several heads in a zone
	if slices.ContainsFunc(all, func(n admin.Node) bool { return n.Head != "" }) {
		head = func(text string) string { return orDash(text) + "\t" }
	}
	devices := func(string) string { return "" } // likewise
	if slices.ContainsFunc(all, func(n admin.Node) bool { return len(n.Devices) > 0 }) {
		devices = func(text string) string { return orDash(text) + "\t" }
	}
	fmt.Fprintf(w, "NAME\tZONE\tKIND\tARCH\tINSTANCES\tCPUS\tMEMORY MIB\tDISK GIB\tHEARD\tVERSION\t%sSTATE\n",
		devices("DEVICES")+head("HEAD"))
	for _, n := range all {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%d\t%d/%d\t%d/%d\t%d/%d\t%s\t%s\t%s\n", n.Name, n.Zone, n.Kind, n.Arch, n.Instances,
			n.Used.CPUs, n.Capacity.CPUs, n.Used.MemoryMiB, n.Capacity.MemoryMiB, n.Used.DiskGiB, n.Capacity.DiskGiB,
			ago(n.Heard), orDash(n.Version), devices(devicesText(n.Devices))+head(n.Head)+n.Status())
	}
	return w.Flush()
}

func showRoom(ctx context.Context, c *cli.Command) error {
	q := given(c, "type")
	q.Set("node", c.Args().First())
	return show(ctx, c, "GET", "/room?"+q.Encode(), func(t table, all []admin.Room) {
		t.row("ZONE", "TYPE", "FREE", "MAX", "CPUS", "MEMORY MIB")
		for _, r := range all {
			t.row(r.Zone, r.Type, r.Free, r.Max, r.CPUs, r.MemoryMiB)
		}
	})
}

func orDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

// ago says how long t is past, to the second.
func ago(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return max(time.Since(t).Truncate(time.Second), 0).String() + " ago"
}

// cordonNode serves cordon and uncordon.
func cordonNode(ctx context.Context, c *cli.Command) error {
	name, err := argument(c)
	if err != nil {
		return err
	}
	var n admin.Node
	if err := admin.NewClient(dir(c)).Call(ctx, "POST", "/nodes/"+url.PathEscape(name)+"/"+c.Name,
		&n); err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, n)
	}
	takes := "accepts new instances again"
	if n.Cordoned {
		takes = fmt.Sprintf("accepts no new instances; instances still on it: %d", n.Instances)
	}
	fmt.Fprintf(c.Writer, "node %s %s\n", n.Name, takes)
	return nil
}
