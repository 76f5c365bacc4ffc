package command

import (
	"context"
	"errors"
	"fmt"
	"net/url"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func consoleCommand() *cli.Command {
	return &cli.Command{
		Name:  "console",
		Usage: "print a one-time link that logs in to the web console",
		Description: "Without options, the link is for an operator, who is also the root user of the account admin.\n" +
			"It works once, within 15 minutes. The front end must run with --console ADDRESS.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "account", Usage: "log in to the account with this `NAME` or ID, and not as an operator"},
			&cli.StringFlag{Name: "user", Usage: "with --account, log in as the IAM user with this `NAME`, and not as root"},
		},
		Action: printLoginLink,
	}
}

func printLoginLink(ctx context.Context, c *cli.Command) error {
	query := url.Values{}
	for _, name := range []string{"account", "user"} {
		// An unset shell variable must not turn a tenant's link into an operator's.
		if c.IsSet(name) && c.String(name) == "" {
			return fmt.Errorf("--%s must not be empty", name)
		}
		query.Set(name, c.String(name))
	}
	if c.Args().Present() {
		return errors.New("eucad console takes no arguments; name an account with --account")
	}
	var link admin.LoginLink
	if err := admin.NewClient(dir(c)).Call(ctx, "POST", "/login-links?"+query.Encode(), &link); err != nil {
		return err
	}
	_, err := fmt.Fprintln(c.Writer, link.URL)
	return err
}
