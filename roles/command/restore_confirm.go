package command

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/cloud/audit"
)

// confirmRestore asks first, because lifting a hold revives whatever the undone calls had revoked.
func confirmRestore(ctx context.Context, c *cli.Command) error {
	client, query := admin.NewClient(dir(c)), "?"+url.Values{"account": c.Args().Slice()}.Encode()
	var w admin.Rewind
	if err := client.Call(ctx, "GET", "/rewind"+query, &w); err != nil {
		return err
	}
	d := destruction{summary: describeConfirmation(&w)}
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
		d.list(c.Writer)
		return nil
	}
	if err := d.confirm(ctx, c); err != nil {
		return err
	}
	if err := client.Call(ctx, "POST", "/rewind/confirm"+query, &w); err != nil {
		return err
	}
	for _, name := range w.Accounts {
		state := "is active"
		if slices.Contains(w.Stay, name) {
			state = "stays suspended"
		}
		fmt.Fprintf(c.Writer, "account %s is no longer held, and %s\n", name, state)
	}
	if c.Args().Present() {
		fmt.Fprintln(c.Writer, "To finish the restore, run eucad restore --confirm without accounts.")
	} else {
		fmt.Fprintln(c.Writer, "The restore is confirmed.")
	}
	return nil
}

func describeConfirmation(w *admin.Rewind) string {
	text := "This accepts the records of " + w.Moment.Format(time.RFC3339) + "."
	active := slices.DeleteFunc(slices.Clone(w.Accounts), func(name string) bool { return slices.Contains(w.Stay, name) })
	if len(active) > 0 {
		text += " These accounts become active, even if they were suspended later: " + strings.Join(active, ", ") + "."
	}
	if len(w.Stay) > 0 {
		text += " These stay suspended: " + strings.Join(w.Stay, ", ") + "."
	}
	return text + " Keys, permissions and schedules that were withdrawn later work again. The audit trail shows " +
		"these calls from that second on"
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
