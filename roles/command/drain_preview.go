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
		n := lookUpNames(ctx, c, steps, func(s cloud.DrainStep) (string, string) { return s.Account, s.ID })
		t.row("ID", "ACCOUNT", "WOULD", "TO", "NAME", "WHY")
		for _, s := range steps {
			t.row(s.ID, n.account(s.Account), s.Action, s.To, n.resource(s.ID), s.Why)
		}
	})
}
