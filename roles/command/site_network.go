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
)

func siteNetworkCommand() *cli.Command {
	plain := []cli.Flag{jsonFlag()}
	settings := []cli.Flag{
		&cli.StringFlag{Name: "interface", Usage: "the `DEVICE`, such as a VLAN's, that each head of the zone has there"},
		&cli.StringFlag{Name: "address", Usage: "an unused `ADDRESS/LENGTH` on that network, for the gateway"},
		&cli.StringFlag{Name: "ranges",
			Usage: "the comma-separated `CIDRS` that VPCs reach (at first: the address's subnet)"},
		&cli.StringFlag{Name: "router", Usage: "the next hop's `ADDRESS` for ranges beyond the subnet, or none"},
		&cli.StringFlag{Name: "zone", Usage: "the `ZONE` whose heads connect it, if there are several"},
		jsonFlag(),
	}
	return &cli.Command{
		Name: "site-network", Usage: "connect VPCs to your own networks without NAT",
		Commands: []*cli.Command{
			{Name: "add", Usage: "define a site network", ArgsUsage: "NAME", Flags: settings, Action: putSiteNetwork("POST")},
			{Name: "set", Usage: "change some of a site network's settings", ArgsUsage: "NAME", Flags: settings,
				Action: putSiteNetwork("PATCH")},
			{Name: "list", Usage: "list the site networks, their grants and the return routes", Flags: plain,
				Action: func(ctx context.Context, c *cli.Command) error {
					return show(ctx, c, "GET", "/site-networks", printSiteNetworks)
				}},
			{Name: "grant", Usage: "allow a VPC to use a site network", ArgsUsage: "NAME VPC-ID", Flags: plain,
				Description: "The grant covers the VPC's present IPv4 blocks. Repeat it to cover blocks that were added since.",
				Action:      changeSiteGrant("PUT", printSiteGrant)},
			{Name: "revoke", Usage: "disconnect a VPC, including its open connections", ArgsUsage: "NAME VPC-ID",
				Flags: plain, Action: changeSiteGrant("DELETE", func(t table, n admin.SiteNetwork, vpc string) {
					t.row("revoked " + n.Name + " from " + vpc + "; the site no longer needs its return routes")
				})},
			{Name: "remove", Usage: "remove a site network that has no grants", ArgsUsage: "NAME", Flags: plain,
				Action: removeSiteNetwork},
		},
	}
}

func siteNetworkPath(name string) string { return "/site-networks/" + url.PathEscape(name) }

func putSiteNetwork(method string) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		name, err := argument(c)
		if err != nil {
			return err
		}
		query := given(c, "interface", "address", "ranges", "router", "zone")
		return show(ctx, c, method, siteNetworkPath(name)+"?"+query.Encode(), func(t table, n admin.SiteNetwork) {
			printSiteNetworks(t, []admin.SiteNetwork{n})
			t.row()
			t.row("eucad doctor --cloud reports heads that cannot use the interface or the address")
		})
	}
}

func removeSiteNetwork(ctx context.Context, c *cli.Command) error {
	name, err := argument(c)
	if err != nil {
		return err
	}
	return show(ctx, c, "DELETE", siteNetworkPath(name), func(t table, n admin.SiteNetwork) { t.row("removed " + n.Name) })
}

func changeSiteGrant(method string, done func(t table, n admin.SiteNetwork, vpc string)) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		name, vpc := c.Args().Get(0), c.Args().Get(1)
		if c.NArg() != 2 || name == "" || vpc == "" {
			return fmt.Errorf("usage: %s [options] %s", c.FullName(), c.ArgsUsage)
		}
		return show(ctx, c, method, siteNetworkPath(name)+"/grants/"+url.PathEscape(vpc),
			func(t table, n admin.SiteNetwork) { done(t, n, vpc) })
	}
}

func printSiteGrant(t table, n admin.SiteNetwork, vpc string) {
	for _, g := range n.Grants {
		if g.VpcID != vpc {
			continue
		}
		t.row(fmt.Sprintf("account %s can associate %s with the local gateway %s", g.Account, vpc, n.ID))
		t.row("add these return routes on the site's router, or on each of its machines:")
		for _, route := range g.ReturnRoutes {
			t.row("  ip route add " + route)
		}
	}
}

func printSiteNetworks(t table, all []admin.SiteNetwork) {
	join := func(cidrs []netip.Prefix) string { return strings.Trim(fmt.Sprint(cidrs), "[]") }
	t.row("NAME", "LOCAL GATEWAY", "ZONE", "INTERFACE", "ADDRESS", "ROUTER", "RANGES")
	for _, n := range all {
		t.row(n.Name, n.ID, n.Zone, n.Interface, n.Address, string(n.Router.AppendTo(nil)), join(n.Ranges))
	}
	if slices.ContainsFunc(all, func(n admin.SiteNetwork) bool { return len(n.Grants) > 0 }) {
		t.row()
		t.row("NAME", "VPC", "ACCOUNT", "ASSOCIATED", "RETURN ROUTES", "NOT GRANTED")
	}
	for _, n := range all {
		for _, g := range n.Grants {
			t.row(n.Name, g.VpcID, g.Account, g.Associated, strings.Join(g.ReturnRoutes, ", "), join(g.NotGranted))
		}
	}
}
