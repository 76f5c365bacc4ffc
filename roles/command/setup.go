package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/roles/command/deploy"
	"eucad/roles/config"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/sql/postgres"
)

func setupCommand() *cli.Command {
	return &cli.Command{
		Name:  "setup",
		Usage: "configure and start the eucad service on this host, and enable it at boot",
		Description: "It saves the given options in " + deploy.ConfFile + ", keeps the other settings there,\n" +
			"and waits until eucad responds. By default, this host becomes a complete cloud.\n" +
			"A new front end also gets --console on port 8780 and --serial-ssh on port 8722, at the address\n" +
			"of --listen. An empty value turns them off.\n\n" +
			"A new cloud has the region " + config.DefaultRegion + ". If your Terraform configurations and scripts name\n" +
			"another, choose it at the first setup, because zone names and ARNs contain it:\n\n" +
			"   eucad setup --region eu-west-1\n\n" +
			"To let other hosts join, with this host as the head of their zone:\n\n" +
			"   eucad setup --peer-listen ADDRESS:8774 --public-routing head",
		Flags:  serveFlags(),
		Action: setUp,
	}
}

func setUp(ctx context.Context, c *cli.Command) error {
	was, err := deploy.ReadConf()
	if errors.Is(err, fs.ErrNotExist) && admin.IsTrial(dir(c)) {
		return errors.New("this is a trial cloud, which has no service to set up; to change its options, run: " +
			"EUCAD_FLAGS='OPTIONS' scripts/up --restart")
	}
	if err != nil {
		return fmt.Errorf("eucad setup needs root and the installed eucad package: %w", err)
	}
	conf, token, err := configure(ctx, c, was)
	if err != nil {
		return err
	}
	did, err := deploy.SetUp(ctx, conf, token)
	if err != nil {
		return err
	}
	fmt.Fprintln(c.Writer, did)
	if address := conf.Get(deploy.Variable("console")); address != "" {
		fmt.Fprintf(c.Writer, "the web console is on %s; for a link that logs you in, run: eucad console\n", address)
	}
	if _, err := os.Stat("/run/systemd/system"); err != nil { // in an installer's chroot the firewall is not the host's
		return askForKeyCopy(ctx, c, was, conf)
	}
	for _, f := range deploy.FirewallProblems(ctx) {
		fmt.Fprintf(c.Writer, "warning: %s\n      fix: %s\n", f.What, f.Fix)
	}
	return askForKeyCopy(ctx, c, was, conf)
}

// configure returns conf with the options of the command line, once it has checked them. The token is not stored.
func configure(ctx context.Context, c *cli.Command, conf deploy.Conf) (_ deploy.Conf, token string, err error) {
	was := conf
	for _, f := range c.Flags {
		name := f.Names()[0]
		if root := c.Lineage()[1]; root.IsSet(name) && !c.IsSet(name) { // as in eucad --region NAME setup
			if err := c.Set(name, flagText(root, name)); err != nil {
				return "", "", fmt.Errorf("--%s: %w", name, err)
			}
		}
		if c.IsSet(name) && name != "token" {
			conf = conf.With(deploy.Variable(name), flagText(c, name))
		}
	}
	if c.IsSet("region") {
		if err := checkRegion(was, conf); err != nil {
			return "", "", err
		}
	}
	token = c.String("token")
	if err := fillIn(c, conf.Get); err != nil {
		return "", "", err
	}
	cfg, err := settings(c)
	if err != nil {
		return "", "", err
	}
	if conf, err = checkDatabase(cfg, conf); err != nil {
		return "", "", err
	}
	if err := checkNewPools(cfg, was); err != nil {
		return "", "", err
	}
	if conf, err = chooseBackupTarget(ctx, c, cfg, was, conf); err != nil {
		return "", "", err
	}
	if !c.IsSet("region") && cfg.Region != config.Default().Region { // further front ends copy it from there
		conf = conf.With(deploy.Variable("region"), cfg.Region)
	}
	if isNewFrontEnd(cfg, conf) {
		conf = withConsoles(conf, cfg.Listen)
	}
	return conf, token, nil
}

// checkDatabase refuses a URL with a password before it is saved. The service has another working directory, so the
// password file gets an absolute path.
func checkDatabase(cfg config.Config, conf deploy.Conf) (deploy.Conf, error) {
	if cfg.Database != "" {
		if _, err := postgres.Parse(cfg.Database, cfg.DatabasePasswordFile); err != nil {
			return "", err
		}
	}
	if cfg.DatabasePasswordFile == "" {
		return conf, nil
	}
	path, err := filepath.Abs(cfg.DatabasePasswordFile)
	return conf.With(deploy.Variable("database-password-file"), path), err
}

// isNewFrontEnd reports whether this host is about to start a cloud. An existing one opens no port unasked.
func isNewFrontEnd(cfg config.Config, conf deploy.Conf) bool {
	path := filepath.Join(cmp.Or(conf.Get(deploy.Variable("dir")), cfg.Dir), backup.StoreFile)
	_, noStore := os.Stat(path)
	_, noKey := os.Stat(path + store.KeySuffix) // all that a front end with a database has of the store
	return errors.Is(noStore, fs.ErrNotExist) && errors.Is(noKey, fs.ErrNotExist) && isFrontEnd(cfg)
}

func isFrontEnd(cfg config.Config) bool {
	return len(cfg.Roles) == 0 || slices.Contains(cfg.Roles, "all") || slices.Contains(cfg.Roles, "frontend")
}

// withConsoles turns on the web console and the SSH server for serial consoles, on the API's address, unless
// conf has their addresses, which may be empty.
func withConsoles(conf deploy.Conf, listen string) deploy.Conf {
	host, _, err := net.SplitHostPort(listen)
	if err != nil { // eucad will say so when it starts
		return conf
	}
	for _, s := range []struct{ flag, port string }{{"console", "8780"}, {"serial-ssh", "8722"}} {
		if !conf.Has(deploy.Variable(s.flag)) {
			conf = conf.With(deploy.Variable(s.flag), net.JoinHostPort(host, s.port))
		}
	}
	return conf
}

// flagText returns the value of a flag as its variable has it.
func flagText(c *cli.Command, name string) string {
	if name == "role" || name == "volume-pool" {
		return strings.Join(c.StringSlice(name), ",")
	}
	return fmt.Sprint(c.Value(name))
}

var (
	// regionName fits into DNS names, ARNs and the scope of a signature.
	regionName   = regexp.MustCompile(`^[a-z0-9]+(-[a-z0-9]+)*$`)
	regionalZone = regexp.MustCompile(`^(.*-[0-9]+)[a-z]$`)
)

// checkRegion refuses a region in conf that is malformed or not the cloud's, unless the host has used it before.
func checkRegion(was, conf deploy.Conf) error {
	variable := deploy.Variable("region")
	region := conf.Get(variable)
	stored := config.StoredRegion(cmp.Or(conf.Get(deploy.Variable("dir")), config.Default().Dir))
	if region != "" && (region == stored || region == was.Get(variable)) {
		return nil
	}
	if !regionName.MatchString(region) {
		return fmt.Errorf("--region must be a name such as us-east-1, with only lower-case letters, digits "+
			"and hyphens, not %q", region)
	}
	if m := regionalZone.FindStringSubmatch(region); m != nil {
		return fmt.Errorf("--region %s is the name of a zone; use --region %s", region, m[1])
	}
	if stored != "" {
		return &config.RegionError{Stored: stored, Given: region}
	}
	return nil
}

// fillIn gives the flags of a command that were not given the values of their variables.
func fillIn(c *cli.Command, variable func(string) string) error {
	if variable("EUCAD_REGIME") != "" {
		return errors.New("EUCAD_REGIME no longer exists; rename it to EUCAD_PUBLIC_ROUTING")
	}
	for _, f := range c.Flags {
		name := f.Names()[0]
		from := deploy.Variable(name)
		if c.IsSet(name) || name == "version" || name == "help" || variable(from) == "" {
			continue
		}
		if err := c.Set(name, variable(from)); err != nil {
			if _, isSwitch := f.(*cli.BoolFlag); isSwitch {
				err = errors.New("write true or false")
			}
			return fmt.Errorf("%s=%s: %w", from, variable(from), err)
		}
	}
	return nil
}
