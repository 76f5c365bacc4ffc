package command

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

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
		ArgsUsage: "FILE|s3://BUCKET/KEY",
		Description: "The replaced store and keys are kept in replaced-TIME in --dir. Guests, volumes and objects\n" +
			"that are newer than the backup are left alone; eucad orphan list shows them.\n\n" +
			"Revocations, protections and withdrawn schedules that are newer than the backup stay in force.\n" +
			"The report names each change that is kept or rolled back.\n\n" +
			"A restore into another directory is safe to run beside the live cloud: it deletes nothing\n" +
			"from a shared --objects bucket, and contacts no host that has not connected to it.\n" +
			"--take-over lifts both limits. It also works later, without FILE.\n\n" +
			"--bucket and --volume create a new bucket or volume from a full backup, and change\n" +
			"nothing that exists. Run them on the leading front end while eucad is running. The same goes\n" +
			"for the options that restore one deleted resource or account, which keeps its ID.",
		Flags: append([]cli.Flag{
			backupKeyFlag(),
			&cli.BoolFlag{Name: "dry-run", Usage: "print the report and change nothing; eucad may be running"},
			&cli.StringSliceFlag{Name: "bring-back", Usage: "restore the account, resource or bucket `ID` as the backup " +
				"has it, even if it was deleted or restricted since (repeatable)"},
			&cli.BoolFlag{Name: "take-over", Usage: "declare that the original front end is permanently gone"},
			&cli.BoolFlag{Name: "partial", Usage: "restore a full backup even if some of its content is lost"},
			&cli.BoolFlag{Name: "skip-objects",
				Usage: "restore only the large objects and snapshots that the --objects bucket lacks"},
			&cli.StringFlag{Name: "objects", Usage: "the front end's external S3 backend, `s3://BUCKET/PREFIX`, to check " +
				"which objects it still has"},
			&cli.StringFlag{Name: "database", Usage: "restore into `postgres://USER@HOST,…/NAME`, or into sqlite " +
				"(default: the database of --dir)"},
			passwordFileFlag(),
			&cli.StringFlag{Name: "widened-buckets", Usage: "`ACTION` for deleted objects of buckets whose access has " +
				"widened since the backup: skip or restore (default: list them and stop)"},
			&cli.StringFlag{Name: "bucket", Usage: "restore only the bucket `NAME`, as a new private bucket"},
			&cli.StringFlag{Name: "as", Usage: "`NAME` of the new bucket (default: its former name)"},
			&cli.StringFlag{Name: "volume", Usage: "restore only the volume `ID`, as a new volume"},
			&cli.StringFlag{Name: "database-only",
				Usage: "replace only the database `NAME`, messages or telemetry; first stop eucad on all front ends"},
			&cli.BoolFlag{Name: "quiet", Usage: "do not show progress"},
		}, itemFlags()...),
		Action: func(c *cli.Context) (err error) {
			if err := checkRestoreFlags(c); err != nil {
				return err
			}
			from := ""
			if c.Args().Present() || !c.Bool("take-over") || c.Bool("dry-run") || c.IsSet("bring-back") {
				if from, err = argument(c); err != nil {
					return err
				}
				if from == "" {
					return errors.New("the name of the backup is empty")
				}
			}
			progress := newProgress(c)
			cfg := here(c)
			cfg.Objects = serviceSetting(c, "objects")
			cfg.Database, cfg.DatabasePasswordFile = c.String("database"), c.String("database-password-file")
			lines, err := p.Restore(c.Context, cfg, from, backup.RestoreOptions{KeyFile: c.String("key"),
				TakeOver: c.Bool("take-over"), Partial: c.Bool("partial"), SkipObjects: c.Bool("skip-objects"),
				Bucket: c.String("bucket"), As: c.String("as"), Volume: c.String("volume"),
				Item: chosenItem(c), DatabaseOnly: c.String("database-only"),
				DryRun: c.Bool("dry-run"), BringBack: c.StringSlice("bring-back"),
				OnWidened: c.String("widened-buckets"), Progress: progress.show})
			progress.end()
			for _, line := range lines {
				fmt.Fprintln(c.App.Writer, harmless(line, ""))
			}
			if err != nil || c.Bool("dry-run") {
				return err
			}
			return deploy.RecordCloud(cfg.Dir)
		},
	}
}

func checkRestoreFlags(c *cli.Context) error {
	if v := c.String("widened-buckets"); v != "" && v != backup.WidenedSkip && v != backup.WidenedRestore {
		return fmt.Errorf("--widened-buckets must be skip or restore, not %q", v)
	}
	if slices.Contains(c.StringSlice("bring-back"), "") {
		return errors.New("--bring-back is empty")
	}
	if c.IsSet("as") && !c.IsSet("bucket") {
		return errors.New("--as needs --bucket")
	}
	return checkPartFlags(c)
}
