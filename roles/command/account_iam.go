package command

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"path"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/base/textfile"
)

func showAccountCommand() *cli.Command {
	return &cli.Command{Name: "show", Usage: "list an account's IAM users and roles, with their policies and last use",
		ArgsUsage: "NAME|ID", Flags: []cli.Flag{jsonFlag()}, Action: showAccount}
}

func showAccount(ctx context.Context, c *cli.Command) error {
	name, err := argument(c)
	if err != nil {
		return err
	}
	var a admin.Identities
	route := "/accounts/" + url.PathEscape(name) + "/identities"
	if err := admin.NewClient(dir(c)).Call(ctx, "GET", route, &a); err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, a)
	}
	w := tabwriter.NewWriter(c.Writer, 0, 8, 2, ' ', 0)
	fmt.Fprintln(w, "TYPE\tNAME\tACTIVE KEYS\tLAST USED\tGROUPS\tPOLICIES")
	for _, id := range a.Identities {
		used, policies := "never", id.Inline
		if !id.Used.IsZero() {
			used = id.Used.Format("2006-01-02 15:04")
		}
		for _, arn := range id.Attached {
			policies = append(policies, path.Base(arn))
		}
		fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\t%s\n", id.Type, id.Name, id.ActiveKeys, used,
			cmp.Or(strings.Join(id.Groups, ","), "-"), cmp.Or(strings.Join(policies, ","), "-"))
	}
	if a.Limited {
		fmt.Fprintf(w, "\nA policy limits the account; see eucad account policy show %s\n", a.Name)
	}
	return w.Flush()
}

func accountPolicyCommand() *cli.Command {
	return &cli.Command{
		Name:  "policy",
		Usage: "limit all users and roles of an account, including its root user",
		Commands: []*cli.Command{
			{Name: "set", Usage: "set or replace an account's policy", ArgsUsage: "ACCOUNT FILE",
				Description: "FILE is an IAM policy in JSON, or - for standard input. Like a service control policy on AWS,\n" +
					"it grants nothing: a call needs both its caller's own permissions and an Allow in this policy.",
				Flags: []cli.Flag{jsonFlag()}, Action: setAccountPolicy},
			{Name: "show", Usage: "print an account's policy", ArgsUsage: "ACCOUNT", Flags: []cli.Flag{jsonFlag()},
				Action: func(ctx context.Context, c *cli.Command) error { return callAccountPolicy(ctx, c, "GET") }},
			{Name: "remove", Usage: "remove an account's policy", ArgsUsage: "ACCOUNT", Flags: []cli.Flag{jsonFlag()},
				Action: func(ctx context.Context, c *cli.Command) error { return callAccountPolicy(ctx, c, "DELETE") }},
		},
	}
}

func accountPolicyRoute(account string) string {
	return "/accounts/" + url.PathEscape(account) + "/policy"
}

func setAccountPolicy(ctx context.Context, c *cli.Command) (err error) {
	if c.NArg() != 2 {
		return fmt.Errorf("usage: %s [options] %s", c.FullName(), c.ArgsUsage)
	}
	var f textfile.File
	if name := c.Args().Get(1); name == "-" {
		f, err = textfile.Decode("standard input", c.Reader)
	} else {
		f, err = textfile.Read(name)
	}
	if err != nil {
		return err
	}
	body, err := admin.NewClient(dir(c)).Do(ctx, "PUT", accountPolicyRoute(c.Args().First()),
		strings.NewReader(f.Text), 0)
	if err != nil {
		return err
	}
	defer body.Close()
	var p admin.AccountPolicy
	if err := json.NewDecoder(body).Decode(&p); err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, p)
	}
	fmt.Fprintf(c.Writer, "the policy now limits account %s\n", p.Name)
	return nil
}

// callAccountPolicy sends a request without a body, and prints the policy that the account then has.
func callAccountPolicy(ctx context.Context, c *cli.Command, method string) error {
	name, err := argument(c)
	if err != nil {
		return err
	}
	var p admin.AccountPolicy
	if err := admin.NewClient(dir(c)).Call(ctx, method, accountPolicyRoute(name), &p); err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, p)
	}
	fmt.Fprintln(c.Writer, cmp.Or(strings.TrimRight(p.Document, "\n"), "account "+p.Name+" has no policy"))
	return nil
}
