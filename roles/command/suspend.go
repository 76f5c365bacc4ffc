package command

import (
	"fmt"
	"maps"
	"net/url"
	"slices"

	"github.com/urfave/cli/v2"

	"eucad/api/admin"
	"eucad/store/cloud"
)

func suspendCommand() *cli.Command {
	return &cli.Command{
		Name: "suspend", ArgsUsage: "NAME|ID",
		Usage: "refuse an account's calls, and all calls to its buckets; what it has stays",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "stop", Usage: "stop its instances; else they go on"}, jsonFlag},
		Action: func(c *cli.Context) error {
			name, err := argument(c)
			if err != nil {
				return err
			}
			path := "/accounts/" + url.PathEscape(name) + "/suspend?" + given(c, "stop").Encode()
			return show(c, "POST", path, func(t table, s admin.Suspension) {
				t.row(fmt.Sprintf("account %s is suspended; of its instances %d stop, and %d go on", s.Account, len(s.Stopping),
					len(s.GoOn)))
				for _, id := range slices.Sorted(maps.Keys(s.GoOn)) {
					if why := s.GoOn[id]; why != "" {
						t.row(id, why)
					}
				}
			})
		},
	}
}

func resumeCommand() *cli.Command {
	return &cli.Command{
		Name: "resume", ArgsUsage: "NAME|ID",
		Usage: "take the calls of a suspended account again",
		Flags: []cli.Flag{jsonFlag},
		Action: func(c *cli.Context) error {
			name, err := argument(c)
			if err != nil {
				return err
			}
			return show(c, "POST", "/accounts/"+url.PathEscape(name)+"/resume", func(t table, a cloud.Account) {
				t.row("account " + a.Name + " is active; its owner starts what was stopped")
			})
		},
	}
}
