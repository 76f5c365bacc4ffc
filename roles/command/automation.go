package command

import (
	"cmp"
	"context"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func automationCommand() *cli.Command {
	return &cli.Command{
		Name: "automation", Usage: "hold automatic terminations, deletions and timeouts during maintenance",
		Commands: []*cli.Command{{
			Name: "status", Usage: "show where automation waits, and why",
			Flags: []cli.Flag{jsonFlag()},
			Action: func(ctx context.Context, c *cli.Command) error {
				return show(ctx, c, "GET", "/automation", automationTable)
			},
		}, {
			Name: "hold", Usage: "keep groups, fleets, alarms, rollbacks and retention from deleting anything",
			Description: "Clients' own calls still work, and groups still launch. The hold lasts until you release it.",
			Flags:       []cli.Flag{jsonFlag(), &cli.StringFlag{Name: "reason", Usage: "`TEXT` for other operators"}},
			Action: func(ctx context.Context, c *cli.Command) error {
				return show(ctx, c, "POST", "/automation/hold?"+given(c, "reason").Encode(), automationTable)
			},
		}, {
			Name: "release", Usage: "end the hold; timeouts and retention continue where they stopped",
			Flags: []cli.Flag{jsonFlag()},
			Action: func(ctx context.Context, c *cli.Command) error {
				return show(ctx, c, "POST", "/automation/release", automationTable)
			},
		}},
	}
}

func automationTable(t table, a admin.Automation) {
	if len(a.Doubts) == 0 {
		t.row("automation is running")
		return
	}
	t.row("SCOPE", "CAUSE", "SINCE", "DETAIL")
	for _, d := range a.Doubts {
		since := "-"
		if !d.Since.IsZero() {
			since = d.Since.UTC().Format(time.RFC3339)
		}
		t.row(cmp.Or(d.Account, d.Zone, "cloud"), d.Cause, since, d.Detail)
	}
}
