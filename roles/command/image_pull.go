package command

import (
	"context"
	"io"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/roles/command/catalog"
)

func catalogFlag() cli.Flag {
	return &cli.StringFlag{Name: "catalog", Sources: cli.EnvVars("EUCAD_IMAGE_CATALOG"),
		Usage: "use the catalog in this `FILE` or at this URL instead of the built-in one"}
}

func catalogCommand() *cli.Command {
	return &cli.Command{Name: "catalog", Usage: "list the stock images that eucad image pull can fetch",
		Flags: []cli.Flag{catalogFlag(), jsonFlag()},
		Action: func(ctx context.Context, c *cli.Command) error {
			all, err := catalog.Load(ctx, c.String("catalog"))
			if err != nil {
				return err
			}
			if c.Bool("json") {
				return printJSON(c, all)
			}
			t := newTable(c.Writer)
			t.row("NAME", "OWNER", "SSH USER", "IMAGE NAME")
			for _, e := range all.Images {
				t.row(e.Name, e.Owner, e.User, e.ImageName)
			}
			return t.Flush()
		}}
}

func pullCommand() *cli.Command {
	return &cli.Command{Name: "pull", ArgsUsage: "NAME",
		Usage: "download a distribution's cloud image and publish it as its vendor does on AWS",
		Description: "eucad image catalog lists the names. The download is verified with the vendor's checksum file.\n" +
			"If the current build is already published, it is not downloaded again.",
		Flags: []cli.Flag{
			catalogFlag(),
			&cli.StringFlag{Name: "mirror", Sources: cli.EnvVars("EUCAD_IMAGE_MIRROR"),
				Usage: "read https://HOST/PATH from `MIRROR`/HOST/PATH, where MIRROR is a URL or a directory"},
			&cli.BoolFlag{Name: "quiet", Usage: "do not show progress"},
			jsonFlag(),
		},
		Action: pullImage}
}

func pullImage(ctx context.Context, c *cli.Command) error {
	name, err := argument(c)
	if err != nil {
		return err
	}
	all, err := catalog.Load(ctx, c.String("catalog"))
	if err != nil {
		return err
	}
	entry, err := all.Find(name)
	if err != nil {
		return err
	}
	log := newProgress(c)
	if log.out != io.Discard {
		log.out = c.ErrWriter
	}
	result, err := catalog.Importer{Client: admin.NewClient(dir(c)),
		Show: func(p admin.Progress) { log.show(p.Step, p.Done, p.Total) },
		Note: func(format string, args ...any) {
			log.end()
			log.note(format, args...)
		}}.Pull(ctx, entry, c.String("mirror"))
	log.end()
	if err != nil {
		return err
	}
	return printImported(c, result)
}
