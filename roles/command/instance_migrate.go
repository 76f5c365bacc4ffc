package command

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/base/clock"
)

const migrationPollEvery = 250 * time.Millisecond

func migrateInstanceCommand() *cli.Command {
	return &cli.Command{
		Name: "migrate", ArgsUsage: "ID", Usage: "live-migrate an instance to another node of its zone",
		Description: "The command waits for the outcome. If you interrupt it, the migration continues.\n" +
			"If the migration fails, the instance keeps running on its node.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "to", Usage: "the destination `NODE` (default: the scheduling policy chooses)"},
			jsonFlag(),
		},
		Action: migrateInstance,
	}
}

func migrateInstance(ctx context.Context, c *cli.Command) error {
	id, err := argument(c)
	if err != nil {
		return err
	}
	client, path := admin.NewClient(dir(c)), "/instances/"+url.PathEscape(id)
	if err := client.Call(ctx, "POST", path+"/migrate?"+given(c, "to").Encode(), &admin.Instance{}); err != nil {
		return err
	}
	for printed := ""; clock.Sleep(ctx, clock.System, migrationPollEvery); {
		var i admin.InstanceDetail
		if err := client.Call(ctx, "GET", path, &i); err != nil {
			return fmt.Errorf("the migration has started, but its outcome is unknown; see eucad explain %s: %w", id, err)
		}
		if i.Migration == nil {
			return fmt.Errorf("the migration is no longer on record; see eucad explain %s", id)
		}
		text := id + " " + harmless(i.Migration.Text, "")
		switch i.Migration.State {
		case admin.MigrationFailed:
			return fmt.Errorf("%s; it is %s", text, i.State)
		case admin.MigrationCompleted:
			if c.Bool("json") {
				return printJSON(c, i)
			}
			_, err := fmt.Fprintln(c.Writer, text)
			return err
		}
		if text += " " + bar(i.Migration.Percent); text != printed {
			fmt.Fprintln(c.ErrWriter, text)
			printed = text
		}
	}
	return ctx.Err()
}
