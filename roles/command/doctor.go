package command

import (
	"context"
	"fmt"
	"log/slog"
	"slices"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/roles/command/deploy"
	"eucad/roles/config"
	"eucad/roles/sim/devserver"
)

func doctorCommand(p Program) *cli.Command {
	return &cli.Command{
		Name:  "doctor",
		Usage: "diagnose this host, and show how to fix each problem",
		Flags: []cli.Flag{
			&cli.StringSliceFlag{Name: "role", Usage: "check only what `ROLE` needs (default: the service's roles, or all " +
				"roles)"},
			&cli.BoolFlag{Name: "cloud", Usage: "also check all other hosts (run on the front end)"},
			&cli.StringFlag{Name: "libvirt", Usage: "`PATH` of libvirtd's socket (default: libvirt's standard location)"},
			pciFlag("this node"),
			&cli.BoolFlag{Name: "firewall", Usage: "check only whether this host's firewalls block guests or eucad's ports"},
			new(*upgradeFromFlag), jsonFlag(),
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			if i := slices.IndexFunc(c.StringSlice("role"), isUnknownRole); i >= 0 {
				return fmt.Errorf("--role must be all, frontend, cluster or node, not %q", c.StringSlice("role")[i])
			}
			if _, err := pciDevices(c); err != nil {
				return err
			}
			conf, _ := deploy.ReadConf() // there may be none
			if c.IsSet("upgrade-from") {
				return printFindings(c, upgradeFindings(ctx, c, p, conf))
			}
			if err := fillIn(c, conf.With("EUCAD_REGIME", "").Get); err != nil { // valueFindings reports that variable
				return err
			}
			cfg := withListeners(here(c), conf)
			cfg.Roles, cfg.Libvirt = c.StringSlice("role"), c.String("libvirt")
			cfg.PCIDevices, _ = pciDevices(c) // valueFindings reports the file
			if slices.ContainsFunc(cfg.Roles, isUnknownRole) {
				cfg.Roles = nil // check all roles; valueFindings reports the file
			}
			if devserver.IsStateDir(cfg.Dir) {
				cfg.Hypervisor = "sim"
			}
			if c.Bool("firewall") {
				return printFindings(c, p.Firewall(ctx, cfg))
			}
			var others []admin.Finding
			if c.Bool("cloud") {
				if err := admin.NewClient(cfg.Dir).Call(ctx, "GET", "/cloud/doctor", &others); err != nil {
					others = []admin.Finding{{What: "cannot check the other hosts: " + err.Error()}}
				}
			}
			return printFindings(c, slices.Concat(p.Doctor(ctx, cfg), confFindings(), valueFindings(conf),
				zoneFindings(ctx, cfg.Dir), others))
		},
	}
}

func isUnknownRole(role string) bool {
	return !slices.Contains([]string{"all", "frontend", "cluster", "node"}, role)
}

const editConf = "edit the file, then run: systemctl restart eucad"

// valueFindings reads the service's settings as its next start will, and reports those that are invalid or unused.
func valueFindings(conf deploy.Conf) (found []admin.Finding) {
	read := func(_ context.Context, c *cli.Command) error {
		if err := fillIn(c, conf.Get); err != nil {
			return err
		}
		cfg, err := readSettings(c, new(slog.Level))
		if err != nil {
			return err
		}
		for _, text := range append(unusedSettings(c, cfg), pastedSettings(c)...) {
			found = append(found, admin.Finding{OK: true, Note: true, What: deploy.ConfFile + ": " + text, Fix: editConf})
		}
		return checkNames(c)
	}
	app := cli.Command{HideHelp: true, Flags: prepareFlags(serveFlags()), Action: read}
	if err := app.Run(context.Background(), []string{"eucad"}); err != nil { // doctor's would make it a subcommand
		return []admin.Finding{{What: deploy.ConfFile + ": " + err.Error(), Fix: editConf}}
	}
	return found
}

// confFindings reports the lines of the service's configuration file that have no effect.
func confFindings() (found []admin.Finding) {
	isOption := func(name string) bool { return name == "token" || isSetting(name) }
	for _, w := range deploy.ConfWarnings(deploy.ConfFile, isOption) {
		found = append(found, admin.Finding{OK: true, Note: true, What: w.Error(), Fix: editConf})
	}
	return found
}

// withListeners adds those of the service's settings that decide which ports must be open.
func withListeners(cfg config.Config, conf deploy.Conf) config.Config {
	for flag, setting := range map[string]*string{"listen": &cfg.Listen, "peer-listen": &cfg.PeerListen,
		"console": &cfg.Console, "serial-ssh": &cfg.SerialSSH, "dns-listen": &cfg.DNSListen,
		"metrics": &cfg.Metrics, "join": &cfg.Join, "mesh": &cfg.Mesh, "public-interface": &cfg.PublicInterface} {
		if value := conf.Get(deploy.Variable(flag)); value != "" {
			*setting = value
		}
	}
	return cfg
}
