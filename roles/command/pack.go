package command

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"time"

	"github.com/urfave/cli/v3"
	"golang.org/x/term"

	"eucad/api/admin"
	"eucad/roles/command/catalog"
	"eucad/store/cloud"
)

func packCommand() *cli.Command {
	return &cli.Command{
		Name:  "pack",
		Usage: "manage the read-only software of service guests, such as runtimes and database engines",
		Commands: []*cli.Command{
			{Name: "import", Usage: "install packs, or replace those with the same names", ArgsUsage: "FILE...",
				Description: "Releases include packs, and scripts/image/pack builds them. Every guest needs base.pack.\n" +
					"Functions' guests that have a replaced pack finish their calls, and are then terminated. Databases\n" +
					"get it in their maintenance windows. An engine older than one that has run is refused.",
				Flags: []cli.Flag{jsonFlag()}, Action: importPacks},
			{Name: "list", Usage: "list the installed packs, and the missing ones that functions or databases need",
				Flags: []cli.Flag{jsonFlag()}, Action: listPacks},
			destroying(naming("This removes a pack, for all accounts", removePack), &cli.Command{
				Name: "remove", Usage: "remove a pack", ArgsUsage: "NAME",
				Flags: []cli.Flag{jsonFlag(),
					&cli.BoolFlag{Name: "force", Usage: "remove it even if functions or databases use it"}}}),
		},
	}
}

// importPacks stops at the first file that fails. The earlier ones stay imported.
func importPacks(ctx context.Context, c *cli.Command) error {
	if !c.Args().Present() {
		_, err := argument(c)
		return err
	}
	var packs []*cloud.Pack
	for _, file := range c.Args().Slice() {
		bars := &bars{quiet: c.Bool("json") || !term.IsTerminal(int(os.Stderr.Fd()))}
		importer := catalog.Importer{Client: admin.NewClient(dir(c)), Show: bars.show}
		result, err := importer.Import(ctx, file, admin.PacksPath, url.Values{})
		bars.end()
		if err != nil {
			return fmt.Errorf("import %s: %w", catalog.Redacted(file), err)
		}
		if packs = append(packs, result.Pack); !c.Bool("json") {
			fmt.Fprintln(c.Writer, "imported", result.Pack.Name, result.Pack.Version)
		}
	}
	if c.Bool("json") {
		return printJSON(c, packs)
	}
	return nil
}

func listPacks(ctx context.Context, c *cli.Command) error {
	return show(ctx, c, "GET", admin.PacksPath, func(t table, all []admin.Pack) {
		t.row("PACK", "VERSION", "AGE", "SIZE", "FUNCTIONS", "DATABASES", "GUESTS")
		for _, p := range all {
			if p.Installed() {
				age := admin.Roughly(max(time.Since(p.Built), 0))
				t.row(p.Name, p.Version, age, byteSize(p.SizeBytes()), p.Functions, len(p.Databases), p.Guests)
			} else {
				t.row(p.Name, "missing", "", "", p.Functions, len(p.Databases), p.Guests)
			}
		}
	})
}

func removePack(ctx context.Context, c *cli.Command) error {
	name, err := argument(c)
	if err != nil {
		return err
	}
	route := admin.PacksPath + "/" + url.PathEscape(name) + "?" + given(c, "force").Encode()
	return show(ctx, c, "DELETE", route, func(t table, p admin.Pack) { t.row("removed " + p.Name + " " + p.Version) })
}
