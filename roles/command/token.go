package command

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/cloud"
)

func tokenCommand() *cli.Command {
	return &cli.Command{
		Name:  "token",
		Usage: "manage join tokens for new hosts",
		Commands: []*cli.Command{
			{
				Name:  "create",
				Usage: "print a join token for: eucad --role ROLE --join HOST:8774 --token FILE",
				Flags: []cli.Flag{
					&cli.StringFlag{Name: "role", Value: "node",
						Usage: "`ROLE` of the new host: node, cluster (the head of a zone), or frontend (also for --role all)"},
					&cli.StringFlag{Name: "zone", Usage: "availability `ZONE` of the new node or head (required for them)"},
					&cli.StringFlag{Name: "name", Usage: "allow the removed host `NAME` to join again; with --reusable, " +
						"the node's host name, or a host list such as n[01-16]"},
					&cli.BoolFlag{Name: "reusable", Usage: "let one diskless node join at every boot; " +
						"the token expires only if you give --ttl"},
					&cli.StringFlag{Name: "out", Usage: "with --reusable, write each token to NAME.token in `DIRECTORY`"},
					&cli.DurationFlag{Name: "ttl", Value: 24 * time.Hour, Usage: "`DURATION` for which the token is valid"},
					jsonFlag(),
				},
				Action: createToken,
			},
			{Name: "list", Usage: "list join tokens and the hosts that used them",
				Flags: []cli.Flag{jsonFlag()}, Action: listTokens},
			{Name: "revoke", Usage: "revoke an unused or reusable join token", ArgsUsage: "ID", Action: revokeToken},
		},
	}
}

func createToken(ctx context.Context, c *cli.Command) error {
	if c.String("role") != "frontend" && !c.IsSet("zone") {
		return errors.New("--zone is required for the token of a node or head")
	}
	if c.Bool("reusable") {
		return createReusableTokens(ctx, c)
	}
	if c.IsSet("out") {
		return errors.New("--out needs --reusable; redirect a single-use token to a file instead")
	}
	q := url.Values{"role": {c.String("role")}, "zone": {c.String("zone")},
		"life": {c.Duration("ttl").String()}, "name": {c.String("name")}}
	var t admin.Token
	if err := admin.NewClient(dir(c)).Call(ctx, "POST", "/tokens?"+q.Encode(), &t); err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, t)
	}
	fmt.Fprintln(c.Writer, t.Token)
	return nil
}

func listTokens(ctx context.Context, c *cli.Command) error {
	var all []cloud.JoinToken
	if err := admin.NewClient(dir(c)).Call(ctx, "GET", "/tokens", &all); err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, all)
	}
	w := tabwriter.NewWriter(c.Writer, 0, 8, 2, ' ', 0)
	fmt.Fprintln(w, "ID\tROLE\tZONE\tSTATE")
	for _, t := range all {
		state := "valid until " + t.Expires.Format("2006-01-02 15:04")
		switch {
		case t.Node != "":
			state = reusableState(t)
		case !t.Revoked.IsZero():
			state = "revoked"
		case !t.Used.IsZero():
			state = "used by " + t.UsedBy
		case time.Now().After(t.Expires):
			state = "expired"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", t.ID, t.Role, t.Zone, state)
	}
	return w.Flush()
}

func revokeToken(ctx context.Context, c *cli.Command) error {
	id, err := argument(c)
	if err != nil {
		return err
	}
	var t admin.Token
	return admin.NewClient(dir(c)).Call(ctx, "DELETE", "/tokens/"+url.PathEscape(id), &t)
}
