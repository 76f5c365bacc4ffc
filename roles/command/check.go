package command

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/roles/command/deploy"
)

func checkCommand(p Program) *cli.Command {
	return &cli.Command{
		Name:  "check",
		Usage: "check the databases, and that every volume, snapshot, image and object has its data",
		Description: "The check is read-only, and works whether or not eucad is running. It also lists data that no\n" +
			"record refers to, and anything that it could not check.",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "deep", Usage: "also read all data and verify its checksums"},
			&cli.StringFlag{Name: "objects",
				Usage: "external S3 backend, `s3://BUCKET/PREFIX`, if eucad is stopped (default: the service's setting)"},
			&cli.StringFlag{Name: "volumes",
				Usage: "this host's volume `DIRECTORY`, if eucad is stopped (default: the service's setting)"},
			jsonFlag(),
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			cfg := here(c)
			cfg.Objects, cfg.Volumes = serviceSetting(c, "objects"), serviceSetting(c, "volumes")
			found, err := p.Check(ctx, cfg)
			if err != nil {
				return err
			}
			return printFindings(c, append(found, p.CheckContent(ctx, cfg, c.Bool("deep"))...))
		},
	}
}

// serviceSetting returns the value of a flag, of its variable, or of the service's setting if --dir is the service's.
func serviceSetting(c *cli.Command, flag string) string {
	conf, _ := deploy.ReadConf() // there may be none
	name := deploy.Variable(flag)
	if dir(c) != cmp.Or(conf.Get(deploy.Variable("dir")), dirFlag.Value) {
		return cmp.Or(c.String(flag), os.Getenv(name))
	}
	return cmp.Or(c.String(flag), os.Getenv(name), conf.Get(name))
}

// printFindings prints the findings of a check. A failed one is an error.
func printFindings(c *cli.Command, found []admin.Finding) error {
	if c.Bool("json") {
		return printJSON(c, found)
	}
	bad := 0
	for _, f := range found {
		if f.Host != "" {
			f.What, f.Fix = harmless(f.Host+": "+f.What, ""), harmless(f.Fix, "")
		}
		verdict := "BAD  "
		switch {
		case f.Skipped:
			verdict = "skip "
		case f.Warning:
			verdict = "warn "
		case f.Note:
			verdict = "note "
		case f.OK:
			verdict, f.Fix = "ok   ", ""
		default:
			bad++
		}
		// Tenants choose the keys of objects, which findings quote.
		fmt.Fprintln(c.Writer, verdict, harmless(strings.ReplaceAll(f.What, "\n", "; "), ""))
		if f.Fix != "" {
			fmt.Fprintln(c.Writer, "      fix:", harmless(f.Fix, ""))
		}
	}
	if bad > 0 {
		return fmt.Errorf("%d of %d checks failed", bad, len(found))
	}
	return nil
}
