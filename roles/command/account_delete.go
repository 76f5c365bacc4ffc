package command

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/cloud"
)

func deleteAccountCommand() *cli.Command {
	return destroying(planAccountDeletion, &cli.Command{
		Name: "delete", Usage: "delete an account and all its resources", ArgsUsage: "NAME|ID",
		Description: "The account is suspended and its instances stop. It is deleted after the Recycle Bin's period, unless\n" +
			"eucad account resume reopens it. For another period, see eucad account close.\n\n" +
			"With --now, its access keys stop working and its resources are deleted at once. The command shows\n" +
			"the progress. The deletion continues if the command is interrupted or eucad restarts.",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "now", Usage: "delete it at once; this cannot be undone"},
			&cli.BoolFlag{Name: "no-wait", Usage: "with --now, start the deletion and exit; eucad account list shows its " +
				"progress"},
			jsonFlag(),
		},
	})
}

func closeAccountCommand() *cli.Command {
	return destroying(planAccountDeletion, &cli.Command{
		Name: "close", ArgsUsage: "NAME|ID",
		Usage: "suspend an account and stop its instances now, and delete it later",
		Description: "Until the deletion begins, eucad account resume reopens the account, and closing it again sets a\n" +
			"new date. The deletion waits while deletions are paused.",
		Flags: []cli.Flag{&cli.IntFlag{Name: "days", Value: admin.ClosedDays, Usage: "delete it after `N` days"}, jsonFlag()},
	})
}

// planAccountDeletion serves delete and close. Both then use the account's ID, which no other account can take.
func planAccountDeletion(ctx context.Context, c *cli.Command) (destruction, error) {
	name, err := argument(c)
	if err != nil {
		return destruction{}, err
	}
	v, err := fetch[admin.Inventory](ctx, c, "/accounts/"+url.PathEscape(name)+"/inventory")
	a, query, when := v.Account, "", "after "+v.DeleteAt.Format(time.RFC3339)
	d := destruction{answer: a.Name, items: v.Lines()}
	d.run = func(ctx context.Context, c *cli.Command) error { return closeAccount(ctx, c, a.ID, query) }
	switch {
	case c.Name == "close":
		query, when = given(c, "days").Encode(), fmt.Sprintf("after %d days", c.Int("days"))
	case a.State != cloud.AccountActive: // it is being deleted already
		return destruction{run: func(ctx context.Context, c *cli.Command) error { return deleteAccount(ctx, c, a.ID) }}, err
	case c.Bool("now"):
		d.run, when = func(ctx context.Context, c *cli.Command) error { return deleteAccount(ctx, c, a.ID) }, "now"
	}
	if a.Name == "admin" {
		d.summary = "Warning: commands such as eucad credentials and eucad console use this account by default.\n"
	}
	d.summary += fmt.Sprintf("This blocks account %s (%s), and permanently deletes it %s, with its data and these "+
		"resources", a.Name, a.ID, when)
	return d, err
}

func closeAccount(ctx context.Context, c *cli.Command, id, query string) error {
	return show(ctx, c, "POST", "/accounts/"+id+"/close?"+query, func(t table, s admin.Closure) {
		showSuspension(t, s.Suspension)
		t.row(fmt.Sprintf("it will be deleted after %s, unless you run: eucad account resume %s",
			s.DeleteAt.Format(time.RFC3339), s.Account))
	})
}

// followEvery is how often it is asked how far a deletion is.
const followEvery = 200 * time.Millisecond

// deleteAccount has an account deleted, and shows how far that is until it is gone.
func deleteAccount(ctx context.Context, c *cli.Command, id string) error {
	cl, out, quiet := admin.NewClient(dir(c)), c.Writer, c.Bool("json")
	var a admin.Account
	if err := cl.Call(ctx, "DELETE", "/accounts/"+id, &a); err != nil {
		return err
	}
	for last := ""; !c.Bool("no-wait"); {
		if state := a.Status(); state != last && !quiet {
			fmt.Fprintf(out, "account %s (%s) is %s\n", a.Name, a.ID, state)
			last = state
		}
		t := time.NewTimer(followEvery)
		select {
		case <-ctx.Done():
			t.Stop()
			return fmt.Errorf("stopped waiting; account %s is still being deleted: %w", a.Name, ctx.Err())
		case <-t.C:
		}
		var now admin.Account
		err := cl.Call(ctx, "GET", "/accounts/"+a.ID, &now) // its name may be another's by then
		if e, ok := errors.AsType[*admin.Error](err); ok && e.Code == cloud.NoSuchEntity {
			if a.State, a.Instances, a.Volumes, a.Late = cloud.AccountDeleted, 0, 0, ""; !quiet {
				fmt.Fprintf(out, "account %s (%s) is gone, with all it owned\n", a.Name, a.ID)
			}
			break
		}
		if err != nil {
			return fmt.Errorf("cannot follow the deletion of account %s, which continues while eucad runs: %w", a.Name, err)
		}
		a = now
	}
	if quiet {
		return printJSON(c, a)
	}
	if c.Bool("no-wait") {
		fmt.Fprintf(out, "account %s (%s) is %s\n", a.Name, a.ID, a.Status())
	}
	return nil
}
