package command

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/store/backup"
)

func backupListCommand() *cli.Command {
	return &cli.Command{
		Name:      "list",
		Usage:     "list the backups in a directory or bucket, newest first (default: backups in --dir)",
		ArgsUsage: "[DIRECTORY|s3://BUCKET/PREFIX]",
		Flags:     []cli.Flag{backupKeyFlag(), jsonFlag()},
		Action: func(ctx context.Context, c *cli.Command) error {
			var all []backup.Entry
			place, err := backupLocation(c)
			if err == nil {
				all, err = backup.Entries(ctx, dir(c), place, c.String("key"))
			}
			if errors.Is(err, errNoBackupYet) {
				warn(c, "%v", err)
			} else if err != nil {
				return err
			}
			if c.Bool("json") {
				return printJSON(c, append([]backup.Entry{}, all...))
			}
			t := newTable(c.Writer)
			t.row("TIME", "KIND", "SIZE", "BACKUP")
			for _, e := range all {
				t.row(e.Time.Format(time.RFC3339), e.Label(), byteSize(e.Bytes), e.Path)
			}
			return t.Flush()
		},
	}
}

var errNoBackupYet = errors.New("there is no backup yet")

// backupLocation returns the command's argument, or else the directory of the hourly backups.
func backupLocation(c *cli.Command) (string, error) {
	if c.Args().Present() {
		return argument(c)
	}
	if _, err := os.Stat(dir(c)); err != nil {
		return "", fmt.Errorf("cannot read the state directory; name the front end's with --dir: %w", err)
	}
	place := filepath.Join(dir(c), backup.Dir)
	if _, err := os.Stat(place); errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("%w in %s; on the front end, eucad backup makes one now", errNoBackupYet, place)
	}
	return place, nil
}

func backupPruneCommand() *cli.Command {
	return destroying(planPrune, &cli.Command{
		Name:      "prune",
		Usage:     "delete old backups, and the data that no remaining backup needs",
		ArgsUsage: "DIRECTORY|s3://BUCKET/PREFIX",
		Description: "A backup stays if any --keep option selects it. Each kind that eucad backup list shows is\n" +
			"counted separately. Backups of other clouds are left alone, and so are those dated in the future.\n" +
			"Prune first reads the backups that it keeps, and deletes nothing if one is damaged.",
		Flags: []cli.Flag{
			&cli.IntFlag{Name: "keep-last", Usage: "keep the newest `N` backups"},
			&cli.IntFlag{Name: "keep-daily", Usage: "keep the newest backup of each of the last `N` days that have one"},
			&cli.IntFlag{Name: "keep-weekly", Usage: "keep the newest backup of each of the last `N` weeks that have one"},
			&cli.IntFlag{Name: "keep-monthly", Usage: "keep the newest backup of each of the last `N` months that have one"},
			&cli.BoolFlag{Name: "dry-run", Usage: "show what would be deleted, without verifying"},
			&cli.BoolFlag{Name: "quiet", Usage: "do not show progress"},
			backupKeyFlag(), jsonFlag(),
		},
	})
}

func pruneOptions(c *cli.Command) backup.PruneOptions {
	return backup.PruneOptions{KeyFile: c.String("key"), DryRun: c.Bool("dry-run"),
		Keep: backup.Policy{Last: c.Int("keep-last"), Daily: c.Int("keep-daily"), Weekly: c.Int("keep-weekly"),
			Monthly: c.Int("keep-monthly")}}
}

func planPrune(ctx context.Context, c *cli.Command) (destruction, error) {
	d := destruction{run: pruneBackups}
	place, err := argument(c)
	if err != nil || c.Bool("dry-run") || c.Bool("yes") { // the prune lists the backups itself
		return d, err
	}
	o := pruneOptions(c)
	o.DryRun = true
	found, err := backup.Prune(ctx, dir(c), place, o)
	d.summary = fmt.Sprintf("This keeps %d backups, and permanently deletes", found.Kept)
	for _, e := range found.Removed {
		d.items = append(d.items, e.Path)
	}
	d.items = append(d.items, byteSize(found.Freed)+" of unused data")
	return d, err
}

func pruneBackups(ctx context.Context, c *cli.Command) error {
	progress, o := newProgress(c), pruneOptions(c)
	o.Progress = progress.show
	done, err := backup.Prune(ctx, dir(c), c.Args().First(), o)
	progress.end()
	reportVerdict(ctx, c, done.Verified)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, done)
	}
	for _, e := range done.Future {
		fmt.Fprintln(c.Writer, "not counted, because its date is in the future:", harmless(e.Path, ""))
	}
	verb := "deleted"
	if c.Bool("dry-run") {
		verb = "would delete"
	}
	for _, e := range done.Removed {
		fmt.Fprintln(c.Writer, verb, harmless(e.Path, ""))
	}
	fmt.Fprintf(c.Writer, "%s %s of unused data; backups kept: %d\n", verb, byteSize(done.Freed), done.Kept)
	return nil
}
