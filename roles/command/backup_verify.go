package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/backup"
)

func backupVerifyCommand() *cli.Command {
	return &cli.Command{
		Name:      "verify",
		Usage:     "read one backup, or all in a directory or bucket, and report damage (default: backups in --dir)",
		ArgsUsage: "[BACKUP|DIRECTORY|s3://BUCKET/PREFIX]",
		Description: "Verification needs no disk space, and does not write to the target. The exit status is 1 if a\n" +
			"backup is damaged or incomplete. On the front end, the next backup then replaces damaged packs.",
		Flags: []cli.Flag{&cli.BoolFlag{Name: "quiet", Usage: "do not show progress"}, backupKeyFlag(), jsonFlag()},
		Action: func(ctx context.Context, c *cli.Command) error {
			at, err := backupLocation(c)
			if err != nil {
				return err
			}
			progress := newProgress(c)
			all, err := backup.Verify(ctx, dir(c), at, c.String("key"), progress.show)
			progress.end()
			reportVerdict(ctx, c, all)
			if c.Bool("json") && len(all) > 0 {
				return errors.Join(err, printJSON(c, all))
			}
			for _, v := range all {
				verdict, detail := "BAD", v.Error
				if v.OK {
					verdict, detail = "ok", v.Label()+", "+byteSize(v.Bytes)
				} else if v.Kind == backup.KindForeign {
					verdict = "skip"
				}
				fmt.Fprintf(c.Writer, "%-4s %s\n", verdict, harmless(v.Path+": "+detail, ""))
			}
			return err
		},
	}
}

// verdictTime bounds reportVerdict, because backups are often verified while the front end is in trouble.
const verdictTime = 10 * time.Second

// reportVerdict tells this host's front end, if one is running, whether its last full backup is intact.
func reportVerdict(ctx context.Context, c *cli.Command, all []backup.Verified) {
	ctx, cancel := context.WithTimeout(ctx, verdictTime)
	defer cancel()
	client := admin.NewClient(dir(c))
	var last admin.LastBackup
	if len(all) == 0 || client.Call(ctx, "GET", "/last-backup", &last) != nil {
		return
	}
	for _, v := range all {
		if v.Kind == backup.KindForeign || v.OK && last.Problem() == "" || !sameBackup(v.Path, last.Path) {
			continue
		}
		if err := client.RecordVerdict(ctx, admin.BackupVerdict{Path: last.Path, Damage: v.Error}); err != nil {
			fmt.Fprintln(c.ErrWriter, "eucad doctor and the console will not show this result:", err)
		}
	}
}

// sameBackup reports whether two paths or URLs name one file, as opposed to copies of it.
func sameBackup(a, b string) bool {
	first, err1 := os.Stat(a)
	second, err2 := os.Stat(b)
	return a == b || err1 == nil && err2 == nil && os.SameFile(first, second)
}
