package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func orphanCommand() *cli.Command {
	return &cli.Command{
		Name:  "orphan",
		Usage: "list, adopt and remove guests and data that the store has no record of, for example after a restore",
		Description: "On the front end this covers the guests, volumes, snapshots, images and buckets of the whole\n" +
			"cloud. On another host it covers that host's guests.",
		Commands: []*cli.Command{
			{Name: "list", Usage: "list the IDs of orphans", Action: listOrphans, Flags: []cli.Flag{
				&cli.BoolFlag{Name: "long", Aliases: []string{"l"}, Usage: "also show kind, location, owner and size"},
				jsonFlag()}},
			{Name: "adopt", Usage: "add an orphan to the store, with its ID and its data", ArgsUsage: "ID",
				Action: adoptOrphan, Flags: []cli.Flag{
					&cli.StringFlag{Name: "account", Usage: "`NAME` or ID of the new owner (default: the former owner)"},
					&cli.StringFlag{Name: "key-from", Usage: "for a snapshot without a record: `ID` of the encrypted " +
						"volume or snapshot that it was made of, or none if it is not encrypted"},
					&cli.StringFlag{Name: "kind", Usage: "`KIND` of an image file without a record: machine, kernel or ramdisk"},
				}},
			destroying(planOrphanRemoval,
				&cli.Command{Name: "remove", Usage: "delete an orphan and its data permanently", ArgsUsage: "ID"}),
		},
	}
}

func listOrphans(ctx context.Context, c *cli.Command) error {
	client, list, ids := admin.NewClient(dir(c)), admin.OrphanList{Orphans: []admin.Orphan{}}, []string{}
	err := client.Call(ctx, "GET", "/cloud/orphans", &list)
	if errors.Is(err, admin.ErrNoRoute) {
		var guests []string
		err = client.Call(ctx, "GET", "/orphans", &guests)
		for _, id := range guests {
			list.Orphans = append(list.Orphans, admin.Orphan{ID: id, Kind: admin.OrphanInstance})
		}
	}
	if err != nil {
		return err
	}
	for _, what := range list.Unchecked {
		fmt.Fprintln(c.ErrWriter, "warning: could not search", harmless(what, ""))
	}
	for _, o := range list.Orphans {
		ids = append(ids, o.ID)
	}
	switch {
	case c.Bool("json") && c.Bool("long"):
		return printJSON(c, list)
	case c.Bool("json"):
		return printJSON(c, ids)
	case c.Bool("long"):
		t := newTable(c.Writer)
		n := lookUpNames(ctx, c, list.Orphans, func(o admin.Orphan) (string, string) { return o.Account, "" })
		t.row("ID", "KIND", "LOCATION", "ACCOUNT", "SIZE MIB", "DETAILS")
		for _, o := range list.Orphans {
			size := ""
			if o.SizeBytes > 0 {
				size = fmt.Sprint((o.SizeBytes + 1<<20 - 1) >> 20)
			}
			t.row(o.ID, o.Kind, o.Location, n.account(o.Account), size, o.Details)
		}
		return t.Flush()
	}
	for _, id := range ids {
		fmt.Fprintln(c.Writer, harmless(id, ""))
	}
	return nil
}

func adoptOrphan(ctx context.Context, c *cli.Command) error {
	id, err := argument(c)
	if err != nil {
		return err
	}
	return settleOrphan(ctx, c, "POST", url.PathEscape(id)+"/adopt?"+given(c, "account", "key-from", "kind").Encode())
}

func planOrphanRemoval(ctx context.Context, c *cli.Command) (destruction, error) {
	id, err := argument(c)
	if err != nil {
		return destruction{}, err
	}
	item := id
	list, _ := fetch[admin.OrphanList](ctx, c, "/cloud/orphans") // only a front end has details; removing reports errors
	for _, o := range list.Orphans {
		if o.ID == id {
			item = fmt.Sprintf("%s: %s of %s, %s; %s", id, o.Kind, cmp.Or(o.Account, "an unknown account"),
				byteSize(o.SizeBytes), orDash(o.Details))
		}
	}
	return destruction{summary: "This permanently deletes an orphan and its data", items: []string{item},
		run: removeOrphan}, nil
}

func removeOrphan(ctx context.Context, c *cli.Command) error {
	id, err := argument(c)
	if err != nil {
		return err
	}
	if err := settleOrphan(ctx, c, "DELETE", url.PathEscape(id)); !errors.Is(err, admin.ErrNoRoute) {
		return err
	}
	if err := admin.NewClient(dir(c)).Call(ctx, "DELETE", "/orphans/"+url.PathEscape(id), &struct{}{}); err != nil {
		return err
	}
	fmt.Fprintf(c.Writer, "removed the guest %s and its node-local disks\n"+
		"its EBS volumes are kept: run eucad orphan list on the front end\n", id)
	return nil
}

// settleOrphan calls a route below /cloud/orphans, and prints the outcome.
func settleOrphan(ctx context.Context, c *cli.Command, method, path string) error {
	var out admin.Outcome
	if err := admin.NewClient(dir(c)).Call(ctx, method, "/cloud/orphans/"+path, &out); err != nil {
		return err
	}
	for _, line := range out.Lines {
		fmt.Fprintln(c.Writer, harmless(line, ""))
	}
	return nil
}
