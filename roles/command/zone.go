package command

import (
	"context"
	"net/url"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func zoneCommand() *cli.Command {
	return &cli.Command{
		Name: "zone", Usage: "list availability zones, and add zones that need no hosts of their own",
		Commands: []*cli.Command{
			{
				Name: "add", Usage: "add an alias zone, which runs on the hosts of another zone", ArgsUsage: "ZONE",
				Description: "Each default VPC gets a subnet in it. Configurations that use all zones will plan changes.",
				Flags: []cli.Flag{jsonFlag(),
					&cli.StringFlag{Name: "alias-of", Usage: "the `ZONE` whose hosts serve it, if several have hosts"}},
				Action: changeZone("PUT"),
			},
			{
				Name: "list", Usage: "list the zones, and show which fail together", Flags: []cli.Flag{jsonFlag()},
				Action: func(ctx context.Context, c *cli.Command) error { return show(ctx, c, "GET", "/zones", printZoneList) },
			},
			destroying(naming("This deletes every account's default subnet in the zone", changeZone("DELETE")), &cli.Command{
				Name: "remove", Usage: "remove an unused alias zone and its default subnets", ArgsUsage: "ZONE",
				Flags: []cli.Flag{jsonFlag()},
			}),
		},
	}
}

func changeZone(method string) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		zone, err := argument(c)
		if err != nil {
			return err
		}
		return show(ctx, c, method, "/zones/"+url.PathEscape(zone)+"?"+given(c, "alias-of").Encode(), printZoneList)
	}
}

func printZoneList(t table, zones []admin.AvailabilityZone) {
	t.row("ZONE", "ID", "ALIAS OF")
	for _, z := range zones {
		t.row(z.Name, z.ID, z.AliasOf)
	}
	for _, f := range admin.ZoneFindings(zones) {
		t.row(f.What)
	}
}

// zoneFindings says which zones fail together. Only a running front end knows; other checks report one that is down.
func zoneFindings(ctx context.Context, dir string) []admin.Finding {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	var zones []admin.AvailabilityZone
	if err := admin.NewClient(dir).Call(ctx, "GET", "/zones", &zones); err != nil {
		return nil
	}
	return admin.ZoneFindings(zones)
}
