package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/urfave/cli/v3"

	"eucad/roles/command/deploy"
	"eucad/roles/config"
	"eucad/store/backup"
)

// A BackupFunc backs up the front end on this host.
type BackupFunc func(ctx context.Context, c config.Config, o backup.Options) (backup.Result, error)

func backupKeyFlag() cli.Flag {
	return &cli.StringFlag{Name: "key", Usage: "key `FILE` that decrypts the backups (default: backup.key in --dir)"}
}

func backupCommand(p Program) *cli.Command {
	return &cli.Command{
		Name:      "backup",
		Usage:     "back up the cloud, whether eucad is running or not; list, verify and prune backups",
		ArgsUsage: " ", // the action checks; a check by the parser would also refuse the subcommands
		Description: "With --to, a backup holds everything: records, keys, volumes, snapshots, images, objects,\n" +
			"messages, logs, metrics and settings. It copies only what the target lacks. The exit status is 1\n" +
			"if anything is missing. The last line of output is what to pass to eucad restore.\n\n" +
			"Without --to, it holds only records and keys, like the one that the front end writes every hour\n" +
			"to backups in --dir.\n\n" +
			"Backups are encrypted. Keep a copy of their key on another machine: see eucad backup key.\n" +
			"For a bucket, set AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION and, unless it is\n" +
			"Amazon's, AWS_ENDPOINT_URL_S3.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "to", Usage: "write a full backup to `TARGET`, a directory whose parent exists, or " +
				"s3://BUCKET/PREFIX"},
			&cli.BoolFlag{Name: "skip-volumes", Usage: "leave out the current data of volumes, which needs a running eucad"},
			&cli.BoolFlag{Name: "records-only", Usage: "leave out all data but the records, the keys and objects of up to " +
				"16 KiB"},
			&cli.BoolFlag{Name: "all", Usage: "leave out nothing, which is the default with --to"},
			&cli.BoolFlag{Name: "snapshot-volumes", Usage: "include volumes, which is the default with --to"},
			&cli.StringFlag{Name: "objects",
				Usage: "the front end's external S3 backend, `s3://BUCKET/PREFIX`; needed only while eucad is stopped"},
			&cli.StringFlag{Name: "work-dir", Usage: "`DIRECTORY` for unencrypted temporary files if the disk of --dir " +
				"lacks space"},
			&cli.BoolFlag{Name: "quiet", Usage: "do not show progress"},
			jsonFlag(),
		},
		Commands: []*cli.Command{backupKeyCommand(), backupListCommand(), backupPruneCommand(), backupShowCommand(),
			backupVerifyCommand()},
		Action: func(ctx context.Context, c *cli.Command) error { return runBackup(ctx, c, p) },
	}
}

func checkBackupFlags(c *cli.Command) error {
	if c.IsSet("to") && c.String("to") == "" { // as from an unset variable in a script
		return errors.New("--to is empty")
	}
	for _, name := range []string{"all", "snapshot-volumes", "skip-volumes", "work-dir"} {
		if c.IsSet(name) && !c.IsSet("to") {
			return fmt.Errorf("--%s needs --to DIRECTORY or --to s3://BUCKET/PREFIX", name)
		}
	}
	for _, less := range []string{"records-only", "skip-volumes"} {
		for _, more := range []string{"all", "snapshot-volumes", "skip-volumes"} {
			if less != more && c.Bool(less) && c.Bool(more) {
				return fmt.Errorf("--%s cannot be combined with --%s", less, more)
			}
		}
	}
	for name, instead := range map[string]string{"all": "records-only", "snapshot-volumes": "skip-volumes"} {
		if c.IsSet(name) && !c.Bool(name) {
			return fmt.Errorf("instead of --%s=false, use --%s", name, instead)
		}
	}
	return noArguments(c)
}

func runBackup(ctx context.Context, c *cli.Command, p Program) error {
	if err := checkBackupFlags(c); err != nil {
		return err
	}
	progress := newProgress(c)
	o := backup.Options{To: c.String("to"), RecordsOnly: c.Bool("records-only") || !c.IsSet("to"),
		SkipVolumes: c.Bool("skip-volumes"), Settings: deploy.SettingsOf(dir(c)), SpareDir: c.String("work-dir"),
		Progress: progress.show}
	result, err := p.Backup(ctx, withObjects(c), o)
	progress.end()
	if result.Path == "" {
		return err
	}
	if c.Bool("json") {
		return errors.Join(err, printJSON(c, result))
	}
	for _, note := range result.Notes {
		warn(c, "%s", note)
	}
	if !o.RecordsOnly {
		progress.note("%s of content, of which %s were new", byteSize(result.Bytes), byteSize(result.Copied))
	} else if !c.Bool("records-only") {
		progress.note("this backup holds only records, on the cloud's own disk; eucad backup --to TARGET holds all data")
	}
	fmt.Fprintln(c.Writer, result.Path)
	return err
}

// here returns the settings of a command that works on this host's directory.
func here(c *cli.Command) config.Config {
	cfg := config.Default()
	cfg.Dir = dir(c)
	return cfg
}

// withObjects is here with the external S3 backend that the command line or the environment names.
func withObjects(c *cli.Command) config.Config {
	cfg := here(c)
	cfg.Objects = cmp.Or(c.String("objects"), os.Getenv(deploy.Variable("objects")))
	return cfg
}
