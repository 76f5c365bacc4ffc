package command

import (
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"eucad/api/admin"
	"eucad/store/cloud"
)

func closeAccountCommand() *cli.Command {
	return &cli.Command{
		Name: "close", ArgsUsage: "NAME|ID",
		Usage: "suspend an account and stop its instances now, and delete it later",
		Description: "Until the deletion begins, eucad account resume reopens the account, and closing it again sets a\n" +
			"new date. The deletion waits while deletions are paused.",
		Flags: []cli.Flag{&cli.IntFlag{Name: "days", Value: admin.ClosedDays, Usage: "delete it after `N` days"}, jsonFlag},
		Action: func(c *cli.Context) error {
			name, err := argument(c)
			if err != nil {
				return err
			}
			path := "/accounts/" + url.PathEscape(name) + "/close?" + given(c, "days").Encode()
			return show(c, "POST", path, func(t table, s admin.Closure) {
				showSuspension(t, s.Suspension)
				t.row(fmt.Sprintf("it will be deleted after %s, unless you run: eucad account resume %s",
					s.DeleteAt.Format(time.RFC3339), s.Account))
			})
		},
	}
}

// confirmDeletion lists what an account owns, and asks for its name. It returns the account's ID.
func confirmDeletion(c *cli.Context, name string) (string, error) {
	var v admin.Inventory
	err := admin.NewClient(dir(c)).Call(c.Context, "GET", "/accounts/"+url.PathEscape(name)+"/inventory", &v)
	a, out := v.Account, c.App.Writer
	if err != nil || a.State != cloud.AccountActive {
		return a.ID, err
	}
	fmt.Fprintf(out, "This permanently deletes account %s (%s), its data, and these resources, even if they are "+
		"protected:\n  %s\n", a.Name, a.ID, strings.Join(v.Lines(), "\n  "))
	if a.Name == "admin" {
		fmt.Fprintln(out, "Warning: commands such as eucad credentials and eucad console use this account by default.")
	}
	fmt.Fprintf(out, "To delete it later instead, run: eucad account close %s\nType the account's name to delete it now: ",
		a.Name)
	if readLine(c.Context, c.App.Reader) != a.Name {
		return "", fmt.Errorf("account %s was not deleted, because you did not type its name", a.Name)
	}
	return a.ID, nil
}
