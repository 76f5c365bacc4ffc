package command

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/base/inert"
)

// show asks the eucad of this host, and prints its answer: with --json as it is, else as a table.
func show[T any](ctx context.Context, c *cli.Command, method, path string, fill func(table, T)) error {
	var answer T
	if err := admin.NewClient(dir(c)).Call(ctx, method, path, &answer); err != nil {
		return err
	}
	if c.Bool("json") {
		return printJSON(c, answer)
	}
	t := newTable(c.Writer)
	fill(t, answer)
	return t.Flush()
}

// fetch reads something from the eucad of this host.
func fetch[T any](ctx context.Context, c *cli.Command, path string) (answer T, err error) {
	err = admin.NewClient(dir(c)).Call(ctx, "GET", path, &answer)
	return answer, err
}

// given returns the flags of these names as a query.
func given(c *cli.Command, names ...string) url.Values {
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

// harmless removes the characters that a terminal would act on, except those in keep. Tenants and
// unauthenticated clients choose tags, action names and console output.
func harmless(s, keep string) string { return inert.Text(s, keep) }

// writeJSON prints v so that it is safe to show on a terminal.
func writeJSON(w io.Writer, v any, indent string) error {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetIndent("", indent)
	if err := e.Encode(v); err != nil {
		return err
	}
	_, err := w.Write(inert.JSON(b.Bytes()))
	return err
}

var (
	accountFlag = &cli.StringFlag{Name: "account", Usage: "show only the account with this `NAME` or ID"}
	toFlag      = &cli.StringFlag{Name: "to", Usage: "end `TIME`, exclusive (default: now)"}
	lastFlag    = &cli.IntFlag{Name: "last", Aliases: []string{"n"}, Value: 50, Usage: "show the last `N` entries"}
)

const timeUsage = "start `TIME` in UTC, such as 2026-12, 2026-12-24 or \"2026-12-24 18:00\", or an age such as 2h or 7d"
