package command

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/roles/command/deploy"
	"eucad/roles/config"
	"eucad/store/backup"
)

// A RestoreFunc restores a backup on this host and returns the lines to print.
type RestoreFunc func(ctx context.Context, c config.Config, from string, o backup.RestoreOptions) ([]string, error)

func restoreCommand(p Program) *cli.Command {
	return &cli.Command{
		Name:      "restore",
		Usage:     "restore the cloud from a backup (first stop eucad on all front ends), or one part of it",
		ArgsUsage: "[TIME] FILE|s3://BUCKET/KEY",
		Description: "Without options, the cloud gets the newest state that the continuous log has, and the\n" +
			"backup's copy of any lost data. An intact, current store is kept. What is replaced stays in\n" +
			"replaced-TIME in --dir.\n\n" +
			"--rewind gives the store the records of TIME, or else those of the backup. Objects, volumes,\n" +
			"messages and telemetry stay. Accounts with later changes are held until --confirm.\n\n" +
			"A restore into another directory is safe to run beside the live cloud: it deletes nothing\n" +
			"from a shared --objects bucket, and contacts no host that has not connected to it.\n" +
			"--take-over lifts both limits. It also works later, without FILE.\n\n" +
			"--bucket and --volume create a new bucket or volume from a full backup, and change\n" +
			"nothing that exists. Run them on the leading front end while eucad is running. The same goes\n" +
			"for the options that restore one deleted resource or account, which keeps its ID.",
		Flags: append([]cli.Flag{
			backupKeyFlag(),
			&cli.BoolFlag{Name: "dry-run", Usage: "print the report and change nothing; eucad may be running"},
			&cli.BoolFlag{Name: "rewind", Usage: "undo the changes of the records after TIME, or after the backup"},
			&cli.BoolFlag{Name: "confirm", Usage: "show the calls that a restore has undone, and lift its holds on " +
				"the accounts that you name instead of FILE, or on all"},
			yesFlag(),
			&cli.BoolFlag{Name: "take-over", Usage: "declare that the original front end is permanently gone"},
			&cli.BoolFlag{Name: "partial", Usage: "restore a full backup even if some of its content is lost"},
			&cli.BoolFlag{Name: "skip-objects",
				Usage: "restore only the large objects and snapshots that the --objects bucket lacks"},
			&cli.StringFlag{Name: "objects", Usage: "the front end's external S3 backend, `s3://BUCKET/PREFIX`, to check " +
				"which objects it still has"},
			&cli.StringFlag{Name: "database", Usage: "restore into `postgres://USER@HOST,…/NAME`, or into sqlite " +
				"(default: the database of --dir)"},
			passwordFileFlag(),
			&cli.StringFlag{Name: "bucket", Usage: "restore only the bucket `NAME`, as a new private bucket"},
			&cli.StringFlag{Name: "as", Usage: "`NAME` of the new bucket (default: its former name)"},
			&cli.StringFlag{Name: "volume", Usage: "restore only the volume `NAME|ID`, as a new volume"},
			&cli.StringFlag{Name: "deleted", Usage: "restore all data that the existing `ACCOUNT` has lost since the backup"},
			&cli.StringFlag{Name: "database-only",
				Usage: "replace only the database `NAME`, messages or telemetry; first stop eucad on all front ends"},
			&cli.BoolFlag{Name: "quiet", Usage: "do not show progress"},
		}, itemFlags()...),
		Action: func(ctx context.Context, c *cli.Command) error {
			if err := checkRestoreFlags(c); err != nil {
				return err
			}
			if c.Bool("confirm") {
				return confirmRestore(ctx, c)
			}
			from, to, err := restoreArguments(c)
			if err != nil {
				return err
			}
			progress := newProgress(c)
			cfg := here(c)
			cfg.Objects = serviceSetting(c, "objects")
			cfg.Database, cfg.DatabasePasswordFile = c.String("database"), c.String("database-password-file")
			lines, err := p.Restore(ctx, cfg, from, backup.RestoreOptions{KeyFile: c.String("key"),
				TakeOver: c.Bool("take-over"), Partial: c.Bool("partial"), SkipObjects: c.Bool("skip-objects"),
				Bucket: c.String("bucket"), As: c.String("as"), Volume: c.String("volume"),
				Item: chosenItem(c), Deleted: c.IsSet("deleted"), DatabaseOnly: c.String("database-only"),
				DryRun: c.Bool("dry-run"), Rewind: c.Bool("rewind"), RewindTo: to, Progress: progress.show})
			progress.end()
			for _, line := range lines {
				fmt.Fprintln(c.Writer, harmless(line, ""))
			}
			if err != nil || c.Bool("dry-run") {
				return err
			}
			return deploy.RecordCloud(cfg.Dir)
		},
	}
}

// restoreArguments returns the backup, and the time of a rewind.
func restoreArguments(c *cli.Command) (from string, to time.Time, err error) {
	args := c.Args().Slice()
	timeAt := slices.IndexFunc(args, func(arg string) bool {
		_, err := time.Parse(time.RFC3339, arg)
		return err == nil
	})
	switch {
	case len(args) == 0 && c.Bool("take-over") && !c.Bool("dry-run") && !c.Bool("rewind"):
		return "", to, nil
	case timeAt >= 0 && (len(args) == 1 || !c.Bool("rewind")):
		return "", to, fmt.Errorf("a time needs --rewind and a backup: eucad restore --rewind %s FILE", args[timeAt])
	case len(args) == 2 && c.Bool("rewind"):
		timeAt = max(timeAt, 0)
		if to, err = time.Parse(time.RFC3339, args[timeAt]); err != nil || to.After(time.Now()) {
			return "", to, fmt.Errorf("%q is not a past time such as 2027-01-05T14:30:00Z", args[timeAt])
		}
		from = args[1-timeAt]
	default:
		from, err = argument(c)
	}
	if err == nil && from == "" {
		err = errors.New("the name of the backup is empty")
	}
	return from, to, err
}

func checkRestoreFlags(c *cli.Command) error {
	for _, name := range c.LocalFlagNames() {
		if c.Bool("confirm") && !slices.Contains([]string{"confirm", "yes", "dry-run", "dir"}, name) {
			return fmt.Errorf("--confirm cannot be combined with --%s", name)
		}
	}
	if c.IsSet("as") && !c.IsSet("bucket") {
		return errors.New("--as needs --bucket")
	}
	return checkPartFlags(c)
}
