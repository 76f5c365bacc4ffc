package command

import (
	"context"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/cloud"
)

func instancesCommand() *cli.Command {
	return &cli.Command{
		Name:  "instances",
		Usage: "list instances with their names, owners and nodes",
		Description: "The table leaves out terminated instances, unless you pass --state terminated. --json has them.\n" +
			"Service guests are listed under their tenants, with the type service. Their names say what they run.",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "all-accounts", Aliases: []string{"A"}, Usage: "list the instances of all accounts, not only " +
				"admin's"},
			accountFlag,
			&cli.StringFlag{Name: "node", Usage: "list the instances of all accounts on node `NAME`"},
			&cli.StringFlag{Name: "state", Usage: "list only instances in `STATE`, such as running or stopped"}, jsonFlag(),
		},
		Action: listInstances,
	}
}

func listInstances(ctx context.Context, c *cli.Command) error {
	q := given(c, "account", "node", "state")
	onlyAdmin := !c.Bool("all-accounts") && !c.IsSet("account") && !c.IsSet("node")
	if onlyAdmin {
		q.Set("account", "admin")
	}
	err := show(ctx, c, "GET", "/instances?"+q.Encode(), func(t table, all []admin.ListedInstance) {
		// Scripts select the earlier columns by their position, and a name may have spaces.
		t.row("INSTANCE", "ACCOUNT", "TYPE", "ZONE", "NODE", "ADDRESS", "STATE", "SINCE", "PUBLIC", "NAME", "WHY")
		for _, i := range all {
			if i.State != string(cloud.Terminated) || q.Get("state") != "" {
				t.row(i.ID, i.Account, i.Type, i.Zone, i.Node, addressText(i.PrivateIP), i.State, ago(i.Since),
					addressText(i.PublicIP), shortName(i.Name()), i.Why)
			}
		}
	})
	if err != nil || !onlyAdmin || c.Bool("json") {
		return err
	}
	owners, err := fetch[[]string](ctx, c, "/instance-owners")
	if slices.ContainsFunc(owners, func(name string) bool { return name != "admin" }) {
		warn(c, "Accounts other than admin have instances; to list them, add --all-accounts.")
	}
	return err
}

// addressText returns "" for no address.
func addressText(a netip.Addr) string { return string(a.AppendTo(nil)) }

func instanceCommand() *cli.Command {
	force := func(usage string) []cli.Flag {
		return []cli.Flag{&cli.BoolFlag{Name: "force", Usage: usage}, jsonFlag()}
	}
	return &cli.Command{
		Name:  "instance",
		Usage: "stop, terminate, migrate or inspect an instance of any account",
		Commands: []*cli.Command{
			{Name: "stop", Usage: "stop an instance", ArgsUsage: "ID", Action: changeInstance,
				Flags: force("skip the guest's shutdown, and override stop protection")},
			destroying(planTermination, &cli.Command{Name: "terminate", Usage: "terminate an instance", ArgsUsage: "ID",
				Flags: force("skip the guest's shutdown, and override termination protection")}),
			migrateInstanceCommand(),
			{Name: "console", Usage: "print an instance's latest console output", ArgsUsage: "ID", Action: showConsole,
				Flags: []cli.Flag{jsonFlag()}},
		},
	}
}

func planTermination(ctx context.Context, c *cli.Command) (destruction, error) {
	id, err := argument(c)
	if err != nil {
		return destruction{}, err
	}
	i, err := fetch[admin.InstanceDetail](ctx, c, "/instances/"+url.PathEscape(id))
	items := []string{strings.TrimSpace(fmt.Sprintf("%s of %s, %s %s", i.ID, i.Account, i.State, i.Name()))}
	for _, v := range i.Volumes {
		if v.DeleteOnTermination {
			items = append(items, fmt.Sprintf("%s, %d GiB of %s", v.ID, v.SizeGiB, v.Type))
		}
	}
	return destruction{summary: "This terminates an instance, and deletes the volumes that end with it", items: items,
		run: changeInstance}, err
}

// changeInstance serves stop and terminate.
func changeInstance(ctx context.Context, c *cli.Command) error {
	id, err := argument(c)
	if err != nil {
		return err
	}
	return show(ctx, c, "POST", "/instances/"+url.PathEscape(id)+"/"+c.Name+"?"+given(c, "force").Encode(),
		func(t table, i admin.Instance) { t.row(i.ID + " of " + i.Account + " is " + i.State) })
}

func showConsole(ctx context.Context, c *cli.Command) error {
	id, err := argument(c)
	if err != nil {
		return err
	}
	return show(ctx, c, "GET", "/instances/"+url.PathEscape(id)+"/console", func(_ table, out admin.Console) {
		fmt.Fprint(c.Writer, harmless(out.Output, "\n\t"))
	})
}
