package command

import (
	"context"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func deletionsCommand() *cli.Command {
	summary := func(t table, d admin.Deletions) { t.row(d.Summary) }
	return &cli.Command{
		Name: "deletions", Usage: "show or end the pause of automatic deletions after a restore or a jump of the clock",
		Commands: []*cli.Command{{
			Name: "status", Usage: "show whether expiry, KMS key deletion and garbage collection are paused, and why",
			Flags:  []cli.Flag{jsonFlag()},
			Action: func(ctx context.Context, c *cli.Command) error { return show(ctx, c, "GET", "/deletions", summary) },
		}, {
			Name: "resume", Usage: "accept the front end's clock and records; whatever is due is deleted within an hour",
			Flags: []cli.Flag{jsonFlag(),
				&cli.BoolFlag{Name: "force", Usage: "declare that a restore without --take-over is not a rehearsal"}},
			Action: func(ctx context.Context, c *cli.Command) error {
				return show(ctx, c, "POST", "/deletions/resume?"+given(c, "force").Encode(), summary)
			},
		}},
	}
}
