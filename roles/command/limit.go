package command

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"text/tabwriter"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func limitCommand() *cli.Command {
	return &cli.Command{
		Name: "limit", Usage: "show or set an account's quotas", ArgsUsage: "NAME|ID [KIND=N...]",
		Description: "Without KIND=N, the command shows the account's quotas and current usage. N is a number,\n" +
			"\"unlimited\" or \"default\". Either word without KIND= applies to all quotas. New accounts get\n" +
			"EC2's default quotas; the admin account is unlimited. Lowering a quota does not delete resources.",
		Flags: []cli.Flag{jsonFlag()}, Action: limitAccount,
	}
}

func limitAccount(ctx context.Context, c *cli.Command) error {
	args := c.Args().Slice()
	if len(args) == 0 {
		return errors.New("usage: eucad account limit [options] NAME|ID [KIND=N...]")
	}
	method, path := "GET", "/accounts/"+url.PathEscape(args[0])+"/limits"
	if len(args) > 1 {
		method, path = "POST", path+"?"+url.Values{"set": args[1:]}.Encode()
	}
	var all []admin.Limit
	if err := admin.NewClient(dir(c)).Call(ctx, method, path, &all); err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, all)
	}
	w := tabwriter.NewWriter(c.Writer, 0, 8, 2, ' ', 0)
	fmt.Fprintln(w, "KIND\tLIMIT\tUSED\tDEFAULT\tWHAT")
	for _, l := range all {
		limit, used := "unlimited", "-"
		if l.Limit != nil {
			limit = fmt.Sprint(*l.Limit)
		}
		if l.Used != nil {
			used = fmt.Sprint(*l.Used)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%d\t%s per %s\n", l.Kind, limit, used, l.Default, l.Unit, l.Per)
	}
	return w.Flush()
}
