package command

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"eucad/api/admin"
	"eucad/store/cloud/audit"
)

// confirmRestore asks first, because lifting a hold revives whatever the undone calls had revoked.
func confirmRestore(c *cli.Context) error {
	client, query := admin.NewClient(dir(c)), "?"+url.Values{"account": c.Args().Slice()}.Encode()
	var w admin.Rewind
	if err := client.Call(c.Context, "GET", "/rewind"+query, &w); err != nil {
		return err
	}
	d := destruction{summary: fmt.Sprintf("This accepts the records of %s for the accounts %s. Keys, permissions and "+
		"schedules that were withdrawn later work again. The audit trail shows these undone calls",
		w.Moment.Format(time.RFC3339), cmp.Or(strings.Join(w.Accounts, ", "), "that are left"))}
	if w.Clipped {
		d.items = append(d.items, "(eucad audit --changes shows the earlier ones)")
	}
	for i := range w.Undone {
		d.items = append(d.items, describeUndone(&w.Undone[i]))
	}
	if len(d.items) == 0 {
		d.items = []string{"none, but it lacks the calls of a front end whose disk is lost"}
	}
	if !c.Args().Present() {
		d.items = append(d.items, "Guests that eucad orphan list shows lose their network, unless you adopt them first.")
	}
	if c.Bool("dry-run") {
		d.list(c.App.Writer)
		return nil
	}
	if err := d.confirm(c); err != nil {
		return err
	}
	if err := client.Call(c.Context, "POST", "/rewind/confirm"+query, &w); err != nil {
		return err
	}
	for _, name := range w.Accounts {
		fmt.Fprintf(c.App.Writer, "account %s is no longer held\n", name)
	}
	if c.Args().Present() {
		fmt.Fprintln(c.App.Writer, "To finish the restore, run eucad restore --confirm without accounts.")
	} else {
		fmt.Fprintln(c.App.Writer, "The restore is confirmed.")
	}
	return nil
}

func describeUndone(e *audit.Event) string {
	service, _, _ := strings.Cut(e.Source, ".")
	words := []string{e.Time.Format(time.RFC3339), cmp.Or(e.Recipient, "operator"), service + ":" + e.Name}
	for _, name := range slices.Sorted(maps.Keys(e.Parameters)) {
		words = append(words, name+"="+e.Parameters[name])
	}
	for _, resource := range e.Resources {
		words = append(words, resource.ARN)
	}
	return strings.Join(words, " ")
}
