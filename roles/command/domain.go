package command

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func domainCommand() *cli.Command {
	return &cli.Command{
		Name: "domain", Usage: "assign DNS domains to accounts",
		Commands: []*cli.Command{
			{
				Name: "add", Usage: "assign a domain to an account", ArgsUsage: "NAME|ID DOMAIN",
				Description: "Heads and all VPCs then answer for the account's public zones in the domain. Other accounts\n" +
					"keep their public zones there, but those are no longer answered. The domain must not overlap\n" +
					"another account's, or the names of the API, instances and load balancers.",
				Flags: []cli.Flag{jsonFlag()}, Action: changeDomain("PUT", "assigned %s to %s\n"),
			},
			{Name: "list", Usage: "list the domains of all accounts", Flags: []cli.Flag{jsonFlag()}, Action: listDomains},
			{
				Name: "remove", Usage: "remove a domain from an account", ArgsUsage: "NAME|ID DOMAIN",
				Description: "The account keeps its zones, and the command shows where they are still answered.\n" +
					"Certificates that were issued for the domain switch to the account's own CA.",
				Flags: []cli.Flag{jsonFlag()}, Action: changeDomain("DELETE", "removed %s from %s\n"),
			},
		},
	}
}

func changeDomain(method, done string) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		account, domain := c.Args().Get(0), c.Args().Get(1)
		if c.NArg() != 2 || account == "" || strings.Trim(domain, ".") == "" {
			return fmt.Errorf("usage: %s [options] %s", c.FullName(), c.ArgsUsage)
		}
		var zones []admin.HostedZone
		path := "/accounts/" + url.PathEscape(account) + "/domains/" + url.PathEscape(domain)
		if err := admin.NewClient(dir(c)).Call(ctx, method, path, &zones); err != nil {
			return err
		}
		if c.Bool("json") {
			return cmp.Or(printJSON(c, zones), printDomainNotes(ctx, c, domain))
		}
		fmt.Fprintf(c.Writer, done, domain, account)
		for _, z := range zones {
			fmt.Fprintf(c.Writer, "zone %s (%s) of account %s is answered %s\n", z.Name, z.ID,
				accountText(ctx, c, z.Account), z.Answered)
		}
		return printDomainNotes(ctx, c, domain)
	}
}

func printDomainNotes(ctx context.Context, c *cli.Command, domain string) error {
	var notes []admin.Finding
	err := admin.NewClient(dir(c)).Call(ctx, "GET", "/domains/"+url.PathEscape(domain)+"/notes", &notes)
	if err != nil {
		return fmt.Errorf("the domain is changed, but certificates could not be checked: %w; run eucad doctor --cloud", err)
	}
	for _, n := range notes {
		fmt.Fprintf(c.ErrWriter, "note: %s; %s\n", n.What, n.Fix)
	}
	return nil
}

func listDomains(ctx context.Context, c *cli.Command) error {
	var all []admin.Domain
	if err := admin.NewClient(dir(c)).Call(ctx, "GET", "/domains", &all); err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, all)
	}
	w := tabwriter.NewWriter(c.Writer, 0, 8, 2, ' ', 0)
	fmt.Fprintln(w, "ACCOUNT\tDOMAIN\tSOURCE")
	for _, d := range all {
		source := "assigned"
		if d.Default {
			source = "default"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\n", d.Account, d.Name, source)
	}
	return w.Flush()
}
