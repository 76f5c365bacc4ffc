package command

import (
	"fmt"
	"net/url"

	"github.com/urfave/cli/v2"

	"eucad/api/admin"
	"eucad/roles/frontend/member"
)

func frontEndCommand() *cli.Command {
	return &cli.Command{
		Name:  "frontend",
		Usage: "list and remove front ends, and choose the leader",
		Subcommands: []*cli.Command{
			{Name: "list", Usage: "list the front ends, and show which one leads", Flags: []cli.Flag{jsonFlag},
				Action: listFrontEnds},
			{Name: "handover", Usage: "make a standby the leader, without failing any call", ArgsUsage: "[NAME]",
				Action: handOver},
			{Name: "remove", Usage: "remove a stopped front end from the cloud", ArgsUsage: "NAME", Action: removeFrontEnd},
			{Name: "change-settings", Action: changeSettings,
				Usage: "let this front end's next start change the settings that all front ends must share"},
		},
	}
}

func listFrontEnds(c *cli.Context) error {
	return show(c, "GET", "/front-ends", func(t table, all []admin.FrontEnd) {
		t.row("NAME", "ADDRESS", "VERSION", "STATE", "LAST SEEN", "PROBLEM")
		for _, f := range all {
			t.row(f.Name, f.Address, f.Version, f.State(), ago(f.LastSeen), f.Problem)
		}
	})
}

func handOver(c *cli.Context) error {
	if c.NArg() > 1 {
		return fmt.Errorf("%s: name at most one front end", c.Command.HelpName)
	}
	leader, err := admin.NewClient(dir(c)).Handover(c.Context, c.Args().First())
	if err != nil {
		return err
	}
	fmt.Fprintf(c.App.Writer, "%s is the leader\n", leader.Name)
	return nil
}

func removeFrontEnd(c *cli.Context) error {
	name, err := argument(c)
	if err != nil {
		return err
	}
	path := "/front-ends/" + url.PathEscape(name)
	if err := admin.NewClient(dir(c)).Call(c.Context, "DELETE", path, &struct{}{}); err != nil {
		return err
	}
	fmt.Fprintf(c.App.Writer, "front end %s was removed; it still holds the cloud's keys and the database password, "+
		"so erase its disk, or run eucad purge --yes on it and delete the backup key that this keeps\n", name)
	return nil
}

func changeSettings(c *cli.Context) error {
	if err := member.AllowChange(dir(c)); err != nil {
		return err
	}
	fmt.Fprintln(c.App.Writer, "restart this front end with the new settings, then the other standbys, then the leader")
	return nil
}
