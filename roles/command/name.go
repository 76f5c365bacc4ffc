package command

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"slices"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
)

const (
	namesPerRequest = 2000 // keeps the URL far below the server's limit of 1 MiB
	maxNameWidth    = 40   // a tag can have 256 characters, which would push the other columns off the screen
)

// names translates the IDs in an answer for people. JSON keeps the IDs, on which programs rely.
type names admin.Names

// lookUpNames returns the names of some items and of their accounts. After a failure it warns, and the IDs remain.
func lookUpNames[T any](ctx context.Context, c *cli.Command, items []T, of func(T) (account, id string)) names {
	all := names{Accounts: map[string]string{}, Resources: map[string]string{}}
	for chunk := range slices.Chunk(items, namesPerRequest) {
		q := url.Values{}
		for _, item := range chunk {
			account, id := of(item)
			q.Add("of", account+"/"+id)
		}
		found, err := fetch[admin.Names](ctx, c, "/names?"+q.Encode())
		if err != nil {
			warn(c, "warning: names are missing: %v", err)
			break
		}
		maps.Copy(all.Accounts, found.Accounts)
		maps.Copy(all.Resources, found.Resources)
	}
	return all
}

// account returns the name of an account, or its ID if it is gone.
func (n names) account(id string) string { return cmp.Or(n.Accounts[id], id) }

// resource returns the Name tag of a resource for a table, or "".
func (n names) resource(id string) string { return shortName(n.Resources[id]) }

// accountText returns "NAME (ID)" for a sentence about one account.
func accountText(ctx context.Context, c *cli.Command, id string) string {
	name := lookUpNames(ctx, c, []string{id}, func(id string) (string, string) { return id, "" }).Accounts[id]
	if name == "" {
		return id
	}
	return name + " (" + id + ")"
}

// shortName fits a name that a tenant has chosen into a column.
func shortName(name string) string {
	runes := []rune(harmless(name, ""))
	if len(runes) > maxNameWidth {
		return string(runes[:maxNameWidth-1]) + "…"
	}
	return string(runes)
}
