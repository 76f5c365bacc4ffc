package command

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"eucad/roles/deploy"
)

func setupCommand() *cli.Command {
	return &cli.Command{
		Name:  "setup",
		Usage: "have eucad's service run on this host with these settings, now and after each boot",
		Description: "It writes them to " + deploy.ConfFile + ", where the others stay as they are, and returns\n" +
			"when eucad answers. Without any this host is a cloud by itself. The head of a cluster:\n\n" +
			"   eucad setup --peer-listen ITS_ADDRESS:8774 --regime head",
		Flags:  serveFlags(),
		Action: setUp,
	}
}

func setUp(c *cli.Context) error {
	conf, err := deploy.ReadConf()
	if err != nil {
		return fmt.Errorf("eucad setup is for the superuser of a host that has eucad's package: %w", err)
	}
	for _, f := range c.Command.Flags {
		name := f.Names()[0]
		value := fmt.Sprint(c.Value(name))
		if name == "role" {
			value = strings.Join(c.StringSlice(name), ",")
		}
		if c.IsSet(name) && name != "token" {
			conf = conf.With(deploy.Variable(name), value)
		}
	}
	token := c.String("token")
	if err := fillIn(c, conf.Get); err != nil {
		return err
	}
	if _, err := settings(c); err != nil {
		return err
	}
	did, err := deploy.SetUp(c.Context, conf, token)
	if err == nil {
		fmt.Fprintln(c.App.Writer, did)
	}
	return err
}

// fillIn gives the flags of a command that were not given the values of their variables.
func fillIn(c *cli.Context, variable func(string) string) error {
	for _, f := range c.Command.Flags {
		name := f.Names()[0]
		value := variable(deploy.Variable(name))
		if value == "" || c.IsSet(name) || f == cli.VersionFlag || f == cli.HelpFlag {
			continue
		}
		if err := c.Set(name, value); err != nil {
			return fmt.Errorf("%s=%s: %w", deploy.Variable(name), value, err)
		}
	}
	return nil
}
