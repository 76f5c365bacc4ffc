package command

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/store/backup"
)

func backupShowCommand() *cli.Command {
	return &cli.Command{
		Name:      "show",
		Usage:     "list what eucad restore can take out of a backup, by owner, name and instance",
		ArgsUsage: "FILE|s3://BUCKET/KEY",
		Flags: []cli.Flag{&cli.StringFlag{Name: "account", Usage: "list only the account `NAME`"}, backupKeyFlag(),
			jsonFlag()},
		Action: showBackup,
	}
}

func showBackup(ctx context.Context, c *cli.Command) error {
	at, err := argument(c)
	if err != nil {
		return err
	}
	all, full, err := backup.Contents(ctx, dir(c), at, c.String("key"))
	if err != nil {
		return err
	}
	if name := c.String("account"); c.IsSet("account") {
		if all = slices.DeleteFunc(all, func(e backup.Listed) bool { return e.Account != name }); len(all) == 0 {
			return fmt.Errorf("the backup has no account %q", name)
		}
	}
	if !full {
		fmt.Fprintln(c.ErrWriter, "This backup has only records. Single items need a full one.")
	}
	if c.Bool("json") {
		return printJSON(c, all)
	}
	t := newTable(c.Writer)
	t.row("ACCOUNT", "KIND", "ID", "NAME", "ATTACHED", "DATA")
	for _, e := range all {
		data := ""
		if e.Kind == "volume" || e.Kind == "instance" {
			if data = "none"; full && !e.Data.IsZero() {
				data = e.Data.Format(time.RFC3339)
			}
		}
		t.row(e.Account, e.Kind, e.ID, e.Name, strings.TrimSpace(e.Instance+" "+e.Device), data)
	}
	return t.Flush()
}
