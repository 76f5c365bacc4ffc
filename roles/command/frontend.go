package command

import (
	"context"
	"fmt"
	"net/url"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/roles/frontend/member"
)

func frontEndCommand() *cli.Command {
	return &cli.Command{
		Name:  "frontend",
		Usage: "list and remove front ends, and choose the leader",
		Commands: []*cli.Command{
			{Name: "list", Usage: "list the front ends, and show which one leads", Flags: []cli.Flag{jsonFlag()},
				Action: listFrontEnds},
			{Name: "handover", Usage: "make a standby the leader, without failing any call", ArgsUsage: "[NAME]",
				Action: handOver},
			{Name: "remove", Usage: "remove a stopped front end from the cloud", ArgsUsage: "NAME", Action: removeFrontEnd},
			{Name: "change-settings", Action: changeSettings,
				Usage: "let this front end's next start change the settings that all front ends must share"},
		},
	}
}

func listFrontEnds(ctx context.Context, c *cli.Command) error {
	return show(ctx, c, "GET", "/front-ends", func(t table, all []admin.FrontEnd) {
		t.row("NAME", "ADDRESS", "VERSION", "STATE", "LAST SEEN", "PROBLEM")
		for _, f := range all {
			t.row(f.Name, f.Address, f.Version, f.State(), ago(f.LastSeen), f.Problem)
		}
	})
}

func handOver(ctx context.Context, c *cli.Command) error {
	if c.NArg() > 1 {
		return fmt.Errorf("%s: name at most one front end", c.FullName())
	}
	leader, err := admin.NewClient(dir(c)).Handover(ctx, c.Args().First())
	if err != nil {
		return err
	}
	fmt.Fprintf(c.Writer, "%s is the leader\n", leader.Name)
	return nil
}

func removeFrontEnd(ctx context.Context, c *cli.Command) error {
	name, err := argument(c)
	if err != nil {
		return err
	}
	path := "/front-ends/" + url.PathEscape(name)
	if err := admin.NewClient(dir(c)).Call(ctx, "DELETE", path, &struct{}{}); err != nil {
		return err
	}
	fmt.Fprintf(c.Writer, "front end %s was removed; it still holds the cloud's keys and the database password, "+
		"so erase its disk, or run eucad purge --yes on it and delete the backup key that this keeps\n", name)
	return nil
}

func changeSettings(_ context.Context, c *cli.Command) error {
	if err := member.AllowChange(dir(c)); err != nil {
		return err
	}
	fmt.Fprintln(c.Writer, "restart this front end with the new settings, then the other standbys, then the leader")
	return nil
}
