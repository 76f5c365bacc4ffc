package command

import (
	"cmp"
	"context"
	"log/slog"
	"os"
	"regexp"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/roles/command/deploy"
	"eucad/roles/config"
)

var upgradeFromFlag = &cli.StringFlag{Name: "upgrade-from",
	Usage: "check only what an upgrade from `VERSION` to this binary changes on this host; eucad upgrade does that"}

// upgradeFindings reads the service's settings as this version will after the package has been installed.
func upgradeFindings(ctx context.Context, c *cli.Command, p Program, conf deploy.Conf) []admin.Finding {
	if !regexp.MustCompile(`^\d+\.\d+\.`).MatchString(c.String("upgrade-from")) {
		return []admin.Finding{{What: "--upgrade-from needs a version, such as 0.11.0", Fix: "see eucad --version"}}
	}
	routing := cmp.Or(conf.Get("EUCAD_REGIME"), conf.Get("EUCAD_PUBLIC_ROUTING"))
	conf = conf.With("EUCAD_REGIME", "").With("EUCAD_PUBLIC_ROUTING", routing)
	for name, value := range conf.Variables() { // such as PGPASSWORD, which libraries read from the environment
		if _, given := os.LookupEnv(name); !given {
			os.Setenv(name, value)
		}
	}
	var cfg config.Config
	app := cli.Command{HideHelp: true, Flags: prepareFlags(append(serveFlags(), new(*dirFlag)))}
	app.Action = func(_ context.Context, c *cli.Command) (err error) {
		if err := fillIn(c, os.Getenv); err != nil {
			return err
		}
		cfg, err = readSettings(c, new(slog.Level))
		cfg.Given = givenOptions(c)
		return cmp.Or(err, checkNames(c))
	}
	if err := app.Run(context.Background(), []string{"eucad", "--dir", dir(c)}); err != nil { // see valueFindings
		return []admin.Finding{{What: "eucad " + config.Version + " would refuse this: " + err.Error(),
			Fix: "edit " + deploy.ConfFile}}
	}
	if _, err := os.Stat(cfg.Dir); err != nil {
		return []admin.Finding{{What: "cannot examine the state directory: " + err.Error(), Fix: "name it with --dir"}}
	}
	found := append([]admin.Finding{}, p.CheckUpgrade(ctx, cfg, c.String("upgrade-from"))...) // [] in JSON
	if len(found) == 0 && !c.Bool("json") {
		return []admin.Finding{{OK: true, What: "no upgrade step affects this host"}}
	}
	return found
}

// confirmSteps asks the operator to accept the upgrade steps that affect the cloud.
func confirmSteps(ctx context.Context, c *cli.Command, steps []admin.Finding) error {
	question := destruction{summary: "The upgrade changes the following"}
	for _, s := range steps {
		question.items = append(question.items, s.Host+": "+s.What, "    fix: "+s.Fix)
	}
	return question.confirm(ctx, c)
}
