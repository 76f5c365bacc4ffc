package command

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func auditCommand() *cli.Command {
	return &cli.Command{
		Name: "audit", ArgsUsage: "[TEXT]",
		Usage:       "search the audit log of API calls",
		Description: "TEXT matches any part of a record, such as a resource ID, request ID, IP address or access key.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "from", Usage: timeUsage}, toFlag, accountFlag,
			&cli.StringFlag{Name: "action", Usage: "show only actions that match `PATTERN`, such as Delete*"},
			&cli.BoolFlag{Name: "failed", Usage: "show only calls that returned an error"},
			&cli.BoolFlag{Name: "changes", Usage: "show only calls that changed a resource"},
			lastFlag, jsonFlag(),
		},
		Action: searchTrail,
	}
}

func searchTrail(ctx context.Context, c *cli.Command) error {
	q := given(c, "from", "to", "account", "action", "failed", "changes", "last")
	q.Set("text", strings.Join(c.Args().Slice(), " "))
	return show(ctx, c, "GET", "/audit?"+q.Encode(), func(t table, found admin.Calls) {
		t.row("TIME", "WHO", "FROM", "ACTION", "RESULT", "REQUEST", "ABOUT")
		for _, e := range found.Records {
			who := cmp.Or(e.Who.Account, strings.TrimSpace(strings.ToLower(e.Who.Type)+" "+e.Who.User+e.Who.Key))
			if name := e.Who.Principal(); name != "" {
				who += ":" + name
			}
			t.row(e.Time.Format(time.DateTime), who, e.From, e.Name, cmp.Or(e.Error, "OK"), e.RequestID, e.About())
		}
		if found.Lost > 0 {
			t.row(fmt.Sprintf("%d calls could not be written to the audit log; run eucad doctor for the cause", found.Lost))
		}
	})
}

func metricsCommand() *cli.Command {
	return &cli.Command{
		Name:  "metrics",
		Usage: "print this host's metrics in Prometheus format",
		Action: func(ctx context.Context, c *cli.Command) error {
			body, err := admin.NewClient(dir(c)).Do(ctx, "GET", "/metrics", nil, 0)
			if err != nil {
				return err
			}
			defer body.Close()
			_, err = io.Copy(c.Writer, body)
			return err
		},
	}
}
