package command

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func membersCommand() *cli.Command {
	return &cli.Command{
		Name:  "members",
		Usage: "list the live hosts in the gossip pool: front ends, heads, and the nodes of the front end's zone",
		Flags: []cli.Flag{jsonFlag()},
		Action: func(ctx context.Context, c *cli.Command) error {
			return show(ctx, c, "GET", "/members", func(t table, all []admin.Member) {
				t.row("ROLE", "NAME", "ZONE", "ADDRESS", "VERSION")
				for _, m := range all {
					t.row(m.Role, m.Name, m.Zone, m.Address, m.Version)
				}
			})
		},
	}
}

// drainNode empties a node, tells how that goes, and what still keeps it in use.
func drainNode(ctx context.Context, c *cli.Command) error {
	name, err := argument(c)
	if err != nil {
		return err
	}
	path := "/nodes/" + url.PathEscape(name) + "/drain"
	how := "?"
	for _, flag := range []string{"stop", "restart", "live"} {
		how += flag + "=" + strconv.FormatBool(c.Bool(flag)) + "&"
	}
	var left []admin.Resident
	client, said := admin.NewClient(dir(c)), map[string]string{}
	if err := client.Call(ctx, "POST", path+how, &left); err != nil {
		return err
	}
	for slices.ContainsFunc(left, func(r admin.Resident) bool { return r.Leaves }) {
		for _, r := range left {
			if r.Percent > 0 {
				r.What += " " + bar(r.Percent)
			}
			if r.Leaves && said[r.ID] != r.What {
				fmt.Fprintf(c.ErrWriter, "%s %s\n", r.ID, harmless(r.What, ""))
				said[r.ID] = r.What
			}
		}
		select {
		case <-ctx.Done(): // it goes on without us
			return ctx.Err()
		case <-time.After(time.Second):
		}
		left = nil
		if err := client.Call(ctx, "GET", path, &left); err != nil {
			return err
		}
	}
	if c.Bool("json") {
		return printJSON(c, left)
	}
	if len(left) == 0 {
		fmt.Fprintf(c.Writer, "node %s is empty; to remove it, run: eucad node remove %s\n", name, name)
		return nil
	}
	t := newTable(c.Writer)
	n := lookUpNames(ctx, c, left, func(r admin.Resident) (string, string) { return r.Account, r.ID })
	t.row("ID", "ACCOUNT", "STATE", "NAME", "WHAT")
	for _, r := range left {
		t.row(r.ID, n.account(r.Account), r.State, n.resource(r.ID), r.What)
	}
	return t.Flush()
}

// planNodeRemoval asks only for --lost: the cloud refuses to remove a node that still has something.
func planNodeRemoval(ctx context.Context, c *cli.Command) (destruction, error) {
	name, err := argument(c)
	d := destruction{answer: name, run: removeNode}
	if err != nil || !c.Bool("lost") {
		return d, err
	}
	losses, err := fetch[[]admin.Loss](ctx, c, "/nodes/"+url.PathEscape(name)+"/losses")
	d.summary = "This permanently gives up the host " + name + " and the data that is stored on it"
	for _, l := range losses {
		d.items = append(d.items, fmt.Sprintf("%s of %s %s", l.ID, l.Account, l.What))
	}
	if len(losses) == 0 {
		d.items = []string{"no instance or volume is affected"}
	}
	return d, err
}

func removeNode(ctx context.Context, c *cli.Command) error {
	name, err := argument(c)
	if err != nil {
		return err
	}
	var n admin.Member
	if err := admin.NewClient(dir(c)).Call(ctx, "DELETE",
		"/nodes/"+url.PathEscape(name)+"?lost="+strconv.FormatBool(c.Bool("lost")), &n); err != nil {
		return err
	}
	fmt.Fprintf(c.Writer, "%s was removed from the cloud; to delete its local state, run eucad purge --yes on it\n",
		name)
	return nil
}
