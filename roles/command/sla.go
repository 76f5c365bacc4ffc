package command

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/cloud/sla"
)

func slaCommand() *cli.Command {
	return &cli.Command{
		Name:  "sla",
		Usage: "compare the service that accounts received with its targets",
		Description: "The objectives are availability, starts (time to running), admission (refusals for lack of\n" +
			"capacity), reservations and notices. Each incident is listed with its cause. Periods are whole hours.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "from", Usage: timeUsage + " (default: this month)"}, toFlag, accountFlag,
			&cli.StringFlag{Name: "by", Usage: "judge each `PERIOD` separately: month, day or hour"},
			&cli.StringFlag{Name: "targets", Usage: "JSON `FILE` with targets to use instead of the front end's"},
			jsonFlag(),
		},
		Action: showSLA,
	}
}

func showSLA(ctx context.Context, c *cli.Command) error {
	q := given(c, "from", "to", "account", "by")
	if !c.IsSet("from") && !c.IsSet("to") {
		q.Set("from", time.Now().UTC().Format("2006-01"))
	}
	if err := setFile(c, q, "targets"); err != nil {
		return err
	}
	return show(ctx, c, "GET", "/sla?"+q.Encode(), func(t table, r sla.Report) {
		for _, w := range r.Warnings {
			fmt.Fprintln(c.ErrWriter, "warning:", harmless(w, ""))
		}
		slaResults(t, r.Results, c.String("by") != "")
		if slices.ContainsFunc(r.Results, func(x *sla.Result) bool { return x.Missed > 0 }) {
			t.row()
			slaIncidents(t, r.Results)
		}
	})
}

func slaResults(t table, results []*sla.Result, periods bool) {
	row := func(cells ...any) {
		if !periods {
			cells = slices.Delete(cells, 1, 2)
		}
		t.row(cells...)
	}
	row("ACCOUNT", "PERIOD", "OBJECTIVE", "TARGET", "DELIVERED", "STATUS", "MISSED")
	for _, x := range results {
		text := admin.FormatResult(x)
		row(x.Account, x.Period, x.Objective, text.Target, text.Delivered, text.Status, text.Missed)
	}
}

func slaIncidents(t table, results []*sla.Result) {
	t.row("ACCOUNT", "OBJECTIVE", "STATUS", "TIME (UTC)", "RESOURCE", "MISSED", "CAUSE")
	for _, x := range results {
		text := admin.FormatResult(x)
		for _, in := range x.Incidents {
			t.row(x.Account, x.Objective, text.Status, in.From.Format(time.DateTime), in.Resource,
				admin.FormatIncident(x, in), in.Cause)
		}
		if x.Unlisted > 0 {
			t.row(x.Account, x.Objective, text.Status, x.Period, "", text.Unlisted,
				"further incidents, which are not listed")
		}
	}
}
