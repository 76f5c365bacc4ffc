package command

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"eucad/api/admin"
	"eucad/roles/config"
)

func checkCommand(p Program) *cli.Command {
	return &cli.Command{
		Name:  "check",
		Usage: "look whether the cloud's store is sound, be eucad running or not",
		Flags: []cli.Flag{jsonFlag},
		Action: func(c *cli.Context) error {
			found, err := p.Check(c.Context, here(c))
			if err != nil {
				return err
			}
			return printFindings(c, found)
		},
	}
}

func backupCommand(p Program) *cli.Command {
	return &cli.Command{
		Name:  "backup",
		Usage: "make a backup of the cloud's store and keys, be eucad running or not",
		Description: "It is put into backups in --dir, where the front end makes one by itself each hour\n" +
			"(--backup-every), and sealed: the file backup.key in --dir opens it. Keep a copy of that\n" +
			"away from this host. A bucket is Amazon's, or that of AWS_ENDPOINT_URL_S3; AWS_REGION,\n" +
			"AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY say where it is and who may use it.\n" +
			"What guests have on their disks, and images, are not in it.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "to", Usage: "copy it into the directory `PLACE`, or to s3://BUCKET/PREFIX"},
			jsonFlag,
		},
		Action: func(c *cli.Context) error {
			path, err := p.Backup(c.Context, here(c), c.String("to"))
			if err != nil {
				return err
			}
			if c.Bool("json") {
				return printJSON(c, map[string]string{"path": path})
			}
			fmt.Fprintln(c.App.Writer, path)
			return nil
		},
	}
}

func restoreCommand(p Program) *cli.Command {
	return &cli.Command{
		Name:      "restore",
		Usage:     "bring a backup back: the cloud's store and keys are as they were (stop eucad first)",
		ArgsUsage: "FILE|s3://BUCKET/KEY",
		Description: "What is there now is kept beside it. No guest is stopped or removed by it: those that\n" +
			"the backup does not know run on, and eucad doctor names them on their hosts.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "key", Usage: "`FILE` that opens the backup (default: backup.key in --dir)"},
		},
		Action: func(c *cli.Context) error {
			from, err := argument(c)
			if err != nil {
				return err
			}
			says, err := p.Restore(c.Context, here(c), from, c.String("key"))
			for _, line := range says {
				fmt.Fprintln(c.App.Writer, line)
			}
			return err
		},
	}
}

// here returns the settings of a command that works on this host's directory.
func here(c *cli.Context) config.Config {
	cfg := config.Default()
	cfg.Dir = dir(c)
	return cfg
}

// printFindings prints what a look at something says; what is not right is an error.
func printFindings(c *cli.Context, found []admin.Finding) error {
	if c.Bool("json") {
		return printJSON(c, found)
	}
	bad := 0
	for _, f := range found {
		if f.Host != "" {
			f.What, f.Fix = harmless(f.Host+": "+f.What, ""), harmless(f.Fix, "")
		}
		if f.OK {
			fmt.Fprintln(c.App.Writer, "ok   ", f.What)
			continue
		}
		bad++
		fmt.Fprintln(c.App.Writer, "BAD  ", f.What)
		if f.Fix != "" {
			fmt.Fprintln(c.App.Writer, "      fix:", f.Fix)
		}
	}
	if bad > 0 {
		return fmt.Errorf("%d of %d checks failed", bad, len(found))
	}
	return nil
}
