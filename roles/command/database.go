package command

import (
	"context"
	"errors"
	"fmt"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/roles/config"
)

// A MigrateFunc moves the cloud of this host's front end to c.Database, and reports each step as it begins.
type MigrateFunc func(ctx context.Context, c config.Config, step func(string)) (admin.DatabaseReport, error)

func passwordFileFlag() cli.Flag {
	return &cli.StringFlag{Name: "database-password-file",
		Usage: "`FILE` with the database's password; it must stay there (default: PGPASSWORD, PGPASSFILE or ~/.pgpass)"}
}

func databaseCommand(p Program) *cli.Command {
	return &cli.Command{
		Name:  "database",
		Usage: "move the cloud between SQLite and PostgreSQL",
		Commands: []*cli.Command{{
			Name:  "migrate",
			Usage: "copy the cloud to the other database engine, verify the copy and switch to it; guests keep running",
			Description: "Run it on the front end. Calls that change something get a retryable error during the copy.\n" +
				"If it fails or is interrupted, exactly one copy remains valid, and you can repeat it.",
			Flags: []cli.Flag{
				&cli.StringFlag{Name: "to", Usage: "an empty database, `postgres://USER@HOST,…/NAME`, or sqlite"},
				passwordFileFlag(),
				&cli.BoolFlag{Name: "quiet", Usage: "do not show progress"},
				jsonFlag(),
			},
			Action: func(ctx context.Context, c *cli.Command) error { return migrateDatabase(ctx, c, p) },
		}},
	}
}

func migrateDatabase(ctx context.Context, c *cli.Command, p Program) error {
	cfg := here(c)
	if cfg.Database, cfg.DatabasePasswordFile = c.String("to"), c.String("database-password-file"); cfg.Database == "" {
		return errors.New("name the target with --to postgres://USER@HOST/NAME or --to sqlite")
	}
	progress := newProgress(c)
	report, err := p.MigrateDatabase(ctx, cfg, func(step string) { progress.note("%s", step) })
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, report)
	}
	fmt.Fprintf(c.Writer, "The cloud is now in %s: %d rows in %d tables were copied and verified.\n", cfg.Database,
		report.Rows, report.Tables)
	if report.Kept != "" {
		fmt.Fprintf(c.Writer, "The outdated SQLite files are in %s; delete that directory after the next backup.\n",
			report.Kept)
	}
	return nil
}
