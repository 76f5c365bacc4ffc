package command

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/cloud"
)

func suspendCommand() *cli.Command {
	return &cli.Command{
		Name: "suspend", ArgsUsage: "NAME|ID",
		Usage: "reject an account's API calls and all requests to its buckets; its resources are kept",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "stop", Usage: "also stop its instances and load balancers"}, jsonFlag()},
		Action: func(ctx context.Context, c *cli.Command) error {
			name, err := argument(c)
			if err != nil {
				return err
			}
			path := "/accounts/" + url.PathEscape(name) + "/suspend?" + given(c, "stop").Encode()
			return show(ctx, c, "POST", path, showSuspension)
		},
	}
}

func showSuspension(t table, s admin.Suspension) {
	t.row(fmt.Sprintf("account %s is suspended; instances stopping: %d, still running: %d", s.Account, len(s.Stopping),
		len(s.GoOn)))
	for _, id := range slices.Sorted(maps.Keys(s.GoOn)) {
		if why := s.GoOn[id]; why != "" {
			t.row(id, why)
		}
	}
	if s.DatabasesStop {
		t.row(fmt.Sprintf("databases stopped until the account is resumed: %d", len(s.Databases)))
	} else if len(s.Databases) > 0 {
		t.row(fmt.Sprintf("databases still running: %d", len(s.Databases)))
	}
}

func resumeCommand() *cli.Command {
	return &cli.Command{
		Name: "resume", ArgsUsage: "NAME|ID",
		Usage: "reactivate a suspended or closed account",
		Flags: []cli.Flag{jsonFlag()},
		Action: func(ctx context.Context, c *cli.Command) error {
			name, err := argument(c)
			if err != nil {
				return err
			}
			return show(ctx, c, "POST", "/accounts/"+url.PathEscape(name)+"/resume", func(t table, a cloud.Account) {
				t.row("account " + a.Name + " is active; stopped instances stay stopped until their owner or group starts them")
				t.row("any databases that the suspension stopped start by themselves")
			})
		},
	}
}
