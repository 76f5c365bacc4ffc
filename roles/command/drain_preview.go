package command

import (
	"context"
	"net/url"

	"github.com/urfave/cli/v3"

	"eucad/store/cloud"
)

// drainOrPreview serves node drain.
func drainOrPreview(ctx context.Context, c *cli.Command) error {
	if !c.Bool("dry-run") {
		return drainNode(ctx, c)
	}
	name, err := argument(c)
	if err != nil {
		return err
	}
	path := "/nodes/" + url.PathEscape(name) + "/drain/preview?" + given(c, "stop", "restart", "live").Encode()
	return show(ctx, c, "GET", path, func(t table, steps []cloud.DrainStep) {
		t.row("ID", "ACCOUNT", "WOULD", "TO", "WHY")
		for _, s := range steps {
			t.row(s.ID, s.Account, s.Action, s.To, s.Why)
		}
	})
}
