package command

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/base/size"
)

func volumeCommand() *cli.Command {
	return &cli.Command{
		Name:  "volume",
		Usage: "list the volumes of all accounts, or settle a conflict between two copies of one",
		Commands: []*cli.Command{{
			Name: "list", Usage: "list volumes with their names, owners, pools and instances",
			Description: "POOL is \"default\" in a zone that has only one. For deleted volumes, see eucad recycle-bin list.",
			Flags: []cli.Flag{accountFlag,
				&cli.StringFlag{Name: "pool", Usage: "show only the volumes in this `POOL`, as eucad pool list names it"},
				jsonFlag()},
			Action: func(ctx context.Context, c *cli.Command) error {
				return show(ctx, c, "GET", "/volumes?"+given(c, "account", "pool").Encode(), printVolumes)
			},
		}, destroying(chooseCopy, &cli.Command{
			Name: "migrate", ArgsUsage: "ID",
			Usage:       "choose which copy of a node-local volume to keep",
			Description: "Run it only if eucad doctor says so. Other node-local volumes move to the volume server by themselves.",
			Flags: []cli.Flag{
				&cli.StringFlag{Name: "use", Usage: "the `COPY` to keep: node or server"},
				&cli.BoolFlag{Name: "list", Hidden: true}, // for the error below
				jsonFlag(),
			},
		})},
	}
}

func printVolumes(t table, all []admin.Volume) {
	t.row("VOLUME", "ACCOUNT", "ZONE", "POOL", "TYPE", "GIB", "STATE", "INSTANCE", "NAME")
	for _, v := range all {
		if v.Impaired {
			v.State += ",impaired"
		}
		t.row(v.ID, v.Account, v.Zone, v.Pool, v.Type, v.SizeGiB, v.State, strings.Join(v.Instances, ","),
			shortName(v.Name))
	}
}

func chooseCopy(ctx context.Context, c *cli.Command) (destruction, error) {
	other, ok := map[string]string{"node": "volume server", "server": "node"}[c.String("use")]
	if !ok || c.Bool("list") {
		return destruction{}, errors.New("node-local volumes now move by themselves once their instances stop, and eucad " +
			"doctor names any that cannot; this command only settles a conflict, with --use node or --use server")
	}
	id, err := argument(c)
	return destruction{summary: "This deletes the " + other + "'s copy of the volume", items: []string{id},
		run: func(ctx context.Context, c *cli.Command) error {
			path := "/volumes/" + url.PathEscape(id) + "/migrate?" + given(c, "use").Encode()
			return show(ctx, c, "POST", path, func(t table, m admin.Migrated) {
				t.row(fmt.Sprintf("%s is on the volume server (%s copied)", m.ID, size.Text(m.Bytes)))
			})
		}}, err
}
