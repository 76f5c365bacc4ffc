package command

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

const policyUsage = "placement `POLICY`: spread, greedy, roundrobin, powersave, balance[:threshold=80][:hold=5m], " +
	"or a Starlark file named *.star"

func rebalanceCommand() *cli.Command {
	return &cli.Command{
		Name: "rebalance", Usage: "preview the live migrations that relieve busy nodes",
		Commands: []*cli.Command{{
			Name: "preview", Usage: "show each node's measured load, and what the policy balance would move and why",
			Description: "It moves nothing. To rebalance, start the front end with --policy balance.",
			Flags: []cli.Flag{jsonFlag(), &cli.StringFlag{Name: "threshold", DefaultText: "the policy's",
				Usage: "CPU load in `PERCENT` above which a node is overloaded"}},
			Action: func(ctx context.Context, c *cli.Command) error {
				return show(ctx, c, "GET", "/rebalance?"+given(c, "threshold").Encode(), rebalanceTable)
			},
		}},
	}
}

func rebalanceTable(t table, p admin.RebalancePreview) {
	if p.Enabled {
		t.row(fmt.Sprintf("Rebalancing is on. Threshold: %d%%. Hold time: %dm.", p.Threshold, p.HoldSeconds/60))
	} else {
		t.row(fmt.Sprintf("Rebalancing is off; --policy balance turns it on. Threshold: %d%%, in the last minute only.",
			p.Threshold))
	}
	if p.Paused != "" {
		t.row("Moves are paused, because " + p.Paused + ".")
	}
	t.row()
	t.row("NODE", "ZONE", "CPU", "STATE", "DETAIL")
	for _, n := range p.Nodes {
		cpu := ""
		if n.CPU != nil {
			cpu = fmt.Sprintf("%.0f%%", *n.CPU)
		}
		t.row(n.Name, n.Zone, cpu, n.State, n.Reason)
	}
	t.row()
	if len(p.Moves) == 0 {
		t.row("No instance would move.")
		return
	}
	t.row("INSTANCE", "FROM", "TO", "REASON")
	for _, m := range p.Moves {
		t.row(m.Instance, m.From, m.To, m.Reason)
	}
}
