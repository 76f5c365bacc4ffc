package command

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"eucad/api/admin"
)

func auditCommand() *cli.Command {
	return &cli.Command{
		Name: "audit", ArgsUsage: "[TEXT]",
		Usage:       "search the trail of all calls: who, what, when, from where",
		Description: "TEXT stands anywhere in a call's record: the id of a resource or request, an address, a key.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "from", Usage: timeUsage}, toFlag, accountFlag,
			&cli.StringFlag{Name: "action", Usage: "only those that match a `PATTERN`, such as Delete*"},
			&cli.BoolFlag{Name: "failed", Usage: "only those that were answered with an error"},
			&cli.BoolFlag{Name: "changes", Usage: "only those that have changed the cloud"},
			lastFlag, jsonFlag,
		},
		Action: searchTrail,
	}
}

func searchTrail(c *cli.Context) error {
	q := given(c, "from", "to", "account", "action", "failed", "changes", "last")
	q.Set("text", strings.Join(c.Args().Slice(), " "))
	return show(c, "GET", "/audit?"+q.Encode(), func(t table, found admin.Calls) {
		t.row("TIME", "WHO", "FROM", "ACTION", "RESULT", "REQUEST", "ABOUT")
		for _, e := range found.Records {
			var about []string
			for _, name := range slices.Sorted(maps.Keys(e.Parameters)) {
				about = append(about, name+"="+e.Parameters[name])
			}
			who := cmp.Or(e.Who.Account, strings.TrimSpace(strings.ToLower(e.Who.Type)+" "+e.Who.User+e.Who.Key))
			t.row(e.Time.Format(time.DateTime), who, e.From, e.Name, cmp.Or(e.Error, "OK"), e.RequestID,
				strings.Join(about, " "))
		}
		if found.Lost > 0 {
			t.row(fmt.Sprintf("%d calls since could not be written; eucad doctor says why", found.Lost))
		}
	})
}

func metricsCommand() *cli.Command {
	return &cli.Command{
		Name:  "metrics",
		Usage: "print this host's metrics, as Prometheus reads them at --metrics",
		Action: func(c *cli.Context) error {
			body, err := admin.NewClient(dir(c)).Do(c.Context, "GET", "/metrics", nil, 0)
			if err != nil {
				return err
			}
			defer body.Close()
			_, err = io.Copy(c.App.Writer, body)
			return err
		},
	}
}
