package command

import (
	"context"
	"fmt"
	"net/url"
	"text/tabwriter"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func jsonFlag() cli.Flag {
	return &cli.BoolFlag{Name: "json", Usage: "print JSON"}
}

func accountCommand() *cli.Command {
	return &cli.Command{
		Name:  "account",
		Usage: "create, list, limit, suspend, close and delete accounts",
		Commands: []*cli.Command{
			{Name: "create", Usage: "create an account with an access key and a default VPC", ArgsUsage: "NAME",
				Flags: []cli.Flag{jsonFlag()}, Action: createAccount},
			{Name: "list", Usage: "list accounts", Flags: []cli.Flag{jsonFlag()}, Action: listAccounts},
			deleteAccountCommand(),
			closeAccountCommand(),
			showAccountCommand(),
			keyCommand(),
			accountPolicyCommand(),
			limitCommand(),
			domainCommand(),
			revokeSessionsCommand(),
			suspendCommand(),
			resumeCommand(),
			resetKeyPolicyCommand(),
			liftLocksCommand(),
		},
	}
}

// argument returns the single argument of a command.
func argument(c *cli.Command) (string, error) {
	if c.NArg() != 1 {
		return "", fmt.Errorf("usage: %s [options] %s", c.FullName(), c.ArgsUsage)
	}
	return c.Args().First(), nil
}

func createAccount(ctx context.Context, c *cli.Command) error {
	name, err := argument(c)
	if err != nil {
		return err
	}
	var cr admin.Credentials
	if err := admin.NewClient(dir(c)).Call(ctx, "POST", "/accounts/"+url.PathEscape(name), &cr); err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, cr)
	}
	fmt.Fprintf(c.Writer, "account %s has the id %s and the default VPC %s\n\n%s",
		cr.Name, cr.Account, cr.VpcID, profile(cr))
	return nil
}

func listAccounts(ctx context.Context, c *cli.Command) error {
	var all []admin.Account
	if err := admin.NewClient(dir(c)).Call(ctx, "GET", "/accounts", &all); err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, all)
	}
	w := tabwriter.NewWriter(c.Writer, 0, 8, 2, ' ', 0)
	fmt.Fprintln(w, "ID\tNAME\tCREATED\tSTATE")
	for _, a := range all {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", a.ID, a.Name, a.Created.Format("2006-01-02 15:04"), a.Status())
	}
	return w.Flush()
}

func printJSON(c *cli.Command, v any) error {
	return writeJSON(c.Writer, v, "  ")
}
