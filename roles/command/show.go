package command

import (
	"fmt"
	"io"
	"net/url"
	"strings"
	"text/tabwriter"
	"unicode"

	"github.com/urfave/cli/v2"

	"eucad/api/admin"
)

// show asks the eucad of this host, and prints its answer: with --json as it is, else as a table.
func show[T any](c *cli.Context, method, path string, fill func(table, T)) error {
	var answer T
	if err := admin.NewClient(dir(c)).Call(c.Context, method, path, &answer); err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, answer)
	}
	t := newTable(c.App.Writer)
	fill(t, answer)
	return t.Flush()
}

// given returns the flags of these names as a query.
func given(c *cli.Context, names ...string) url.Values {
	q := url.Values{}
	for _, name := range names {
		q.Set(name, fmt.Sprint(c.Value(name)))
	}
	return q
}

// A table is text in columns.
type table struct{ *tabwriter.Writer }

func newTable(w io.Writer) table { return table{tabwriter.NewWriter(w, 0, 8, 2, ' ', 0)} }

// row adds a row; without cells, a line between two tables.
func (t table) row(cells ...any) {
	texts := make([]string, len(cells))
	for n, cell := range cells {
		texts[n] = orDash(harmless(fmt.Sprint(cell), ""))
	}
	fmt.Fprintln(t, strings.Join(texts, "\t"))
}

// harmless takes from a text what a terminal would obey, but for some characters: tenants and strangers
// choose tags, actions and what consoles say.
func harmless(s, but string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && !strings.ContainsRune(but, r) {
			return -1
		}
		return r
	}, s)
}

var (
	accountFlag = &cli.StringFlag{Name: "account", Usage: "only of the account of this `NAME` or id"}
	toFlag      = &cli.StringFlag{Name: "to", Usage: "before this `TIME` (default: now)"}
	lastFlag    = &cli.IntFlag{Name: "last", Aliases: []string{"n"}, Value: 50, Usage: "how many, of the last ones"}
)

const timeUsage = "from this `TIME` on, in UTC: 2026-12, 2026-12-24, 2026-12-24T18:00, or 2h for so long ago"
