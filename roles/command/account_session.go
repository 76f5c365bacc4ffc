package command

import (
	"context"
	"net/url"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

func revokeSessionsCommand() *cli.Command {
	return &cli.Command{
		Name: "revoke-sessions", ArgsUsage: "NAME|ID",
		Usage: "invalidate an account's temporary credentials and console logins",
		Description: "This includes the sessions that its users have started in other accounts' roles. Access keys and\n" +
			"passwords can still start new sessions, so disable a leaked one first. Background work, such as groups,\n" +
			"fleets and scheduled snapshots, stops unless the access key that requested it is active. The command\n" +
			"lists what stops and what continues.",
		Flags: []cli.Flag{jsonFlag()},
		Action: func(ctx context.Context, c *cli.Command) error {
			name, err := argument(c)
			if err != nil {
				return err
			}
			path := "/accounts/" + url.PathEscape(name) + "/revoke-sessions"
			return show(ctx, c, "POST", path, func(t table, r admin.Revocation) {
				t.row("revoked all sessions of account " + r.Name + "; its instances get new credentials within a minute")
				workTable(t, r.Work)
			})
		},
	}
}

func workTable(t table, all []admin.Work) {
	if len(all) == 0 {
		return
	}
	t.row()
	t.row("STATE", "ACCOUNT", "WORK", "NAME", "KEY", "SENDS TO")
	for _, w := range all {
		state := "continues"
		if w.Stopped {
			state = "stopped"
		}
		t.row(state, w.Account, w.Kind, w.Name, w.Key, strings.Join(w.Targets, ","))
	}
	t.row()
	t.row("Work with a KEY now stops when that key is disabled or deleted.")
	t.row("To resume stopped work, see docs/reference/permissions.md#background-work.")
}
