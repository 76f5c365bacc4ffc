package command

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"
	"golang.org/x/term"

	"eucad/api/admin"
	"eucad/store/base/clock"
)

func topCommand() *cli.Command {
	return &cli.Command{
		Name:  "top",
		Usage: "show a live view of zone, storage and node usage, and of instances in transition",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "once", Usage: "print once and exit (the default without a " +
			"terminal)"}, jsonFlag()},
		Action: func(ctx context.Context, c *cli.Command) error {
			if out, ok := terminal(c); ok && !c.Bool("once") && !c.Bool("json") {
				return watch(ctx, c, out)
			}
			return show(ctx, c, "GET", "/overview", func(t table, o admin.Overview) { overviewRows(t, o, len(o.Waiting)) })
		},
	}
}

// terminal returns where a command prints, if that is a terminal.
func terminal(c *cli.Command) (*os.File, bool) {
	out, ok := c.Writer.(*os.File)
	return out, ok && term.IsTerminal(int(out.Fd()))
}

// watch draws as much of the overview as the terminal has room for, each second.
func watch(ctx context.Context, c *cli.Command, out *os.File) error {
	const ownScreen, oldScreen = "\033[?1049h\033[?7l", "\033[?7h\033[?1049l" // on ours, long lines are cut off
	fmt.Fprint(out, ownScreen)
	defer fmt.Fprint(out, oldScreen)
	client := admin.NewClient(dir(c))
	for again := true; again; again = clock.Sleep(ctx, clock.System, time.Second) {
		_, height, _ := term.GetSize(int(out.Fd()))
		height = cmp.Or(height, 24)
		var o admin.Overview
		var text strings.Builder
		t := newTable(&text)
		if err := client.Call(ctx, "GET", "/overview", &o); err != nil {
			t.row(err)
		} else {
			overviewRows(t, o, height/4)
		}
		t.Flush()
		lines := strings.Split(text.String(), "\n")
		fmt.Fprint(out, "\033[H\033[J", strings.Join(lines[:min(len(lines), height)], "\n"))
	}
	return nil
}

// leadingRoles says who leads and who is a gateway, where that can change.
func leadingRoles(o admin.Overview) (roles []string) {
	for _, f := range o.FrontEnds {
		if f.Term > 0 || !f.Leader { // not the only front end of a cloud on SQLite
			roles = append(roles, f.Name+": "+f.State())
		}
	}
	for _, z := range o.Zones {
		if z.Gateway != "" {
			roles = append(roles, "gateway of "+z.Name+": "+z.Gateway)
		}
	}
	return roles
}

// overviewRows has what may need an operator come first, with at most so many instances that wait.
func overviewRows(t table, o admin.Overview, most int) {
	t.row(o.At.Format(time.TimeOnly) + " UTC   instances: " + admin.Counts(o.Instances) +
		"   launches: " + admin.Counts(o.Launches))
	if roles := leadingRoles(o); len(roles) > 0 {
		t.row(strings.Join(roles, "   "))
	}
	for _, x := range o.Troubles {
		t.row("problem: " + x.What + ": " + x.Why)
	}
	full := func(used, of int) string { return bar(int64(100 * used / max(of, 1))) }
	t.row()
	t.row("ZONE", "INSTANCES", "CPUS", "MEMORY", "NODES")
	for _, z := range o.Zones {
		t.row(z.Name, z.Instances, full(z.Used.CPUs, z.Capacity.CPUs), full(z.Used.MemoryMiB, z.Capacity.MemoryMiB),
			admin.Counts(z.Nodes))
	}
	t.row()
	t.row("STORAGE", "FULL", "USED")
	for _, c := range o.Storage {
		if c.Kind != admin.KindDatabase && c.Size > 0 {
			t.row(c.Label(), bar(c.Percent()), c.Amount())
		}
	}
	if len(o.Waiting) > 0 {
		t.row()
		t.row("WAITS", "ACCOUNT", "NODE", "STATE", "SINCE", "WHY")
	}
	for _, i := range o.Waiting[:min(len(o.Waiting), most)] {
		t.row(i.ID, i.Account, i.Node, i.State, ago(i.Since), i.Why)
	}
	urgency := func(n admin.Node) float64 {
		if n.Failed() {
			return math.Inf(1)
		}
		return float64(n.Used.MemoryMiB) / float64(max(n.Capacity.MemoryMiB, 1))
	}
	slices.SortStableFunc(o.Nodes, func(a, b admin.Node) int { return cmp.Compare(urgency(b), urgency(a)) })
	t.row()
	t.row("NODE", "INSTANCES", "CPUS", "MEMORY", "KIND", "STATE")
	for _, n := range o.Nodes {
		t.row(n.Name, n.Instances, full(n.Used.CPUs, n.Capacity.CPUs), full(n.Used.MemoryMiB, n.Capacity.MemoryMiB), n.Kind,
			n.Status())
	}
}
