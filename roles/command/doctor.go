package command

import (
	"github.com/urfave/cli/v2"

	"eucad/api/admin"
	"eucad/roles/deploy"
)

func doctorCommand(p Program) *cli.Command {
	return &cli.Command{
		Name:  "doctor",
		Usage: "look at this host, and say what is broken or missing for which role, and how to fix it",
		Flags: []cli.Flag{
			&cli.StringSliceFlag{Name: "role", Usage: "only at what these need (default: those of the service, or each)"},
			&cli.BoolFlag{Name: "cloud", Usage: "on the front end: at all other hosts, too"},
			&cli.StringFlag{Name: "libvirt", Usage: "libvirtd's socket (default: where libvirt has it)"},
			jsonFlag,
		},
		Action: func(c *cli.Context) error {
			conf, _ := deploy.ReadConf() // there may be none
			if err := fillIn(c, conf.Get); err != nil {
				return err
			}
			cfg := here(c)
			cfg.Roles, cfg.Libvirt = c.StringSlice("role"), c.String("libvirt")
			var others []admin.Finding
			if c.Bool("cloud") {
				if err := admin.NewClient(cfg.Dir).Call(c.Context, "GET", "/cloud/doctor", &others); err != nil {
					others = []admin.Finding{{What: "the other hosts can't be asked: " + err.Error()}}
				}
			}
			return printFindings(c, append(p.Doctor(c.Context, cfg), others...))
		},
	}
}
