package command

import (
	"context"
	"fmt"
	"net/url"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func storageCommand(p Program) *cli.Command {
	stopped := func(name, usage string) *cli.Command {
		return destroying(p.planAcceptance, &cli.Command{Name: name, Usage: usage + "; stop eucad first",
			Flags: []cli.Flag{
				&cli.StringFlag{Name: "database", Usage: "the cloud's database, `postgres://USER@HOST,…/NAME` " +
					"(default: the one that the state directory uses)"},
				passwordFileFlag(),
			}})
	}
	return &cli.Command{
		Name:  "storage",
		Usage: "continue after stored data is damaged, or its storage is lost for good",
		Commands: []*cli.Command{{
			Name:  "accept",
			Usage: "give up the data of lost storage, and use the empty or different storage that is in its place",
			Description: "eucad refuses storage that is not the cloud's own. If a disk is only unmounted, mount it instead.\n" +
				"Run this command on the front end. It deletes nothing.",
			Commands: []*cli.Command{
				stopped("bucket", "allow the next start with an empty --objects bucket, or with none"),
				stopped("images", "accept the image directory"),
				stopped("messages", "replace a lost or damaged messages database with an empty one"),
				stopped("objects", "accept the object index and the object directory"),
				stopped("telemetry", "replace a lost or damaged telemetry database with an empty one"),
				destroying(naming("This gives up the volumes that the present pool lacks, in the zone", acceptPool),
					&cli.Command{Name: "volumes", ArgsUsage: "ZONE",
						Usage: "accept the pool that a zone's head has now; after a restore, recreate its volumes from the backup"}),
			},
		}, repairCommand(p)},
	}
}

func (p Program) planAcceptance(_ context.Context, c *cli.Command) (destruction, error) {
	lost := map[string]string{
		"bucket":    "the large objects and snapshots of the former --objects bucket",
		"images":    "the image files that the directory lacks",
		"messages":  "all queued messages and pending notifications",
		"objects":   "the S3 objects and snapshots that the index or the directory lacks",
		"telemetry": "all log events and metrics",
	}
	return destruction{summary: "This gives up, for all accounts", items: []string{lost[c.Name]},
		run: p.acceptStorage}, nil
}

func (p Program) acceptStorage(ctx context.Context, c *cli.Command) error {
	cfg := here(c)
	cfg.Database, cfg.DatabasePasswordFile = c.String("database"), c.String("database-password-file")
	if err := p.AcceptStorage(ctx, cfg, c.Name); err != nil {
		return err
	}
	fmt.Fprintln(c.Writer, "Accepted. Start eucad, then run eucad check. Earlier backups may hold the "+
		"only copy of the lost data: do not prune them.")
	return nil
}

func acceptPool(ctx context.Context, c *cli.Command) error {
	zone, err := argument(c)
	if err != nil {
		return err
	}
	var out admin.Outcome
	err = admin.NewClient(dir(c)).Call(ctx, "POST", "/zones/"+url.PathEscape(zone)+"/pool/accept", &out)
	for _, line := range out.Lines {
		fmt.Fprintln(c.Writer, harmless(line, ""))
	}
	return err
}
