package command

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v3"

	"eucad/store/backup"
	"eucad/store/base/textfile"
)

func backupKeyCommand() *cli.Command {
	return &cli.Command{
		Name:  "key",
		Usage: "print the key that decrypts the backups, or confirm that you have a copy of it",
		Description: "Without this key, nobody can restore a backup. Store it away from this host and from the backups,\n" +
			"for example in a password manager. Backups and eucad doctor warn until you confirm that copy.",
		Flags: []cli.Flag{&cli.StringFlag{Name: "confirm", Usage: "check your copy of the key in `FILE`, or /dev/stdin"}},
		Action: func(_ context.Context, c *cli.Command) error {
			if !c.IsSet("confirm") {
				key, err := backup.Key(dir(c))
				if err == nil {
					fmt.Fprintln(c.Writer, key)
				}
				return err
			}
			copied, err := textfile.Read(c.String("confirm"))
			if err == nil {
				err = backup.ConfirmKeyCopy(dir(c), copied)
			}
			if err == nil {
				fmt.Fprintln(c.Writer, "the copy is this cloud's backup key")
			}
			return err
		},
	}
}
