package command

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"text/tabwriter"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func keyCommand() *cli.Command {
	change := func(name, usage, done, method, path string) *cli.Command {
		return &cli.Command{Name: name, Usage: usage, ArgsUsage: "ACCESS-KEY-ID", Flags: []cli.Flag{jsonFlag()},
			Action: func(ctx context.Context, c *cli.Command) error {
				id, err := argument(c)
				if err != nil {
					return err
				}
				var k admin.Key
				if err := admin.NewClient(dir(c)).Call(ctx, method, "/keys/"+url.PathEscape(id)+path, &k); err != nil {
					return err
				}
				if c.Bool("json") {
					return printJSON(c, k)
				}
				fmt.Fprintf(c.Writer, "access key %s is %s\n", k.ID, done)
				return nil
			}}
	}
	remove := change("delete", "delete an access key", "deleted", "DELETE", "")
	return &cli.Command{
		Name:  "key",
		Usage: "manage access keys",
		Commands: []*cli.Command{
			{Name: "create", Usage: "create an access key for an account's root user", ArgsUsage: "ACCOUNT",
				Description: "To rotate a key, create a new one and give it to the clients. When eucad account key list shows\n" +
					"that the old key is no longer used, disable it, then delete it. The command also restores access\n" +
					"to an account whose root keys are all lost, disabled or deleted.",
				Flags: []cli.Flag{jsonFlag()}, Action: createKey},
			{Name: "list", Usage: "list the access keys of an account, and when they were last used", ArgsUsage: "ACCOUNT",
				Flags: []cli.Flag{
					&cli.BoolFlag{Name: "users", Usage: "list the keys of IAM users too, not only the root user's"},
					jsonFlag(),
				}, Action: listKeys},
			change("disable", "deactivate an access key",
				"disabled: requests signed with it are rejected", "POST", "/disable"),
			change("enable", "reactivate an access key", "enabled", "POST", "/enable"),
			destroying(naming("This permanently deletes the access key", remove.Action), remove),
		},
	}
}

func createKey(ctx context.Context, c *cli.Command) error {
	name, err := argument(c)
	if err != nil {
		return err
	}
	var k admin.Key
	if err := admin.NewClient(dir(c)).Call(ctx, "POST", "/accounts/"+url.PathEscape(name)+"/keys", &k); err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, k)
	}
	fmt.Fprintf(c.Writer, "aws_access_key_id = %s\naws_secret_access_key = %s\n", k.ID, k.Secret)
	return nil
}

func listKeys(ctx context.Context, c *cli.Command) error {
	name, err := argument(c)
	if err != nil {
		return err
	}
	var all []admin.Key
	route := fmt.Sprintf("/accounts/%s/keys?users=%t", url.PathEscape(name), c.Bool("users"))
	if err := admin.NewClient(dir(c)).Call(ctx, "GET", route, &all); err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, all)
	}
	const minute = "2006-01-02 15:04"
	w := tabwriter.NewWriter(c.Writer, 0, 8, 2, ' ', 0)
	fmt.Fprintln(w, "ACCESS KEY\tSTATE\tCREATED\tLAST USED\tFROM\tUSER")
	for _, k := range all {
		state, used := "active", "never"
		if !k.Active {
			state = "disabled"
		}
		if !k.Used.IsZero() {
			used = k.Used.Format(minute)
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", k.ID, state, k.Created.Format(minute), used, k.UsedFrom,
			cmp.Or(k.User, "(root)"))
	}
	return w.Flush()
}
