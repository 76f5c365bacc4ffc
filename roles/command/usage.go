package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/api/admin"
	"eucad/store/base/inert"
	"eucad/store/base/textfile"
	"eucad/store/cloud/usage"
)

func usageCommand() *cli.Command {
	return &cli.Command{
		Name:  "usage",
		Usage: "report resource usage and cost",
		Description: "The table has one row for each account. With --by or --account, and in CSV and JSON, there is\n" +
			"a row for each resource type and state.\n\n" +
			"Usage is recorded per hour. UNSURE is the part that was estimated from an instance's last known\n" +
			"state, because its node was unreachable or the front end was down.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "from", Usage: timeUsage + " (default: this month)"}, toFlag, accountFlag,
			&cli.StringFlag{Name: "by", Value: "account", Usage: "show the detail, grouped by these comma-separated " +
				"`COLUMNS`: account, type, zone, market, tag, tag:KEY, hour, day, month"},
			&cli.StringFlag{Name: "prices", Usage: "JSON `FILE` with prices to use instead of the front end's"},
			&cli.BoolFlag{Name: "csv", Usage: "print CSV"}, jsonFlag(),
		},
		Action: showUsage,
	}
}

func showUsage(ctx context.Context, c *cli.Command) error {
	if c.Bool("csv") && c.Bool("json") {
		return errors.New("--csv cannot be combined with --json")
	}
	q := given(c, "from", "to", "account")
	if !c.IsSet("from") && !c.IsSet("to") {
		q.Set("from", time.Now().UTC().Format("2006-01"))
	}
	for column := range strings.SplitSeq(c.String("by"), ",") {
		if column = strings.TrimSpace(column); column != "" {
			q.Add("by", column)
		}
	}
	if err := setFile(c, q, "prices"); err != nil {
		return err
	}
	var written error
	err := show(ctx, c, "GET", "/usage?"+q.Encode(), func(t table, r admin.UsageReport) {
		for _, w := range r.Warnings {
			fmt.Fprintln(c.ErrWriter, "warning:", harmless(w, ""))
		}
		if !c.IsSet("by") && !c.IsSet("account") && !c.Bool("csv") {
			printUsage(t, summaryRows(r))
			return
		}
		for _, id := range slices.Sorted(maps.Keys(r.DeletedAccounts)) {
			warn(c, "note: the deleted account %s was %s", id, r.DeletedAccounts[id])
		}
		if c.Bool("csv") {
			written = writeCSV(c.Writer, usageRows(r.Report, 9))
			return
		}
		printUsage(t, usageRows(r.Report, 4))
	})
	return cmp.Or(err, written)
}

// printUsage prints rows of which the first is the heading.
func printUsage(t table, rows [][]string) {
	for n, row := range rows {
		cells := make([]any, len(row))
		for i, cell := range row {
			if cells[i] = cell; n == 0 {
				cells[i] = strings.ToUpper(cell)
			}
		}
		t.row(cells...)
	}
}

// setFile passes the file that a flag names, if it is set, to the front end.
func setFile(c *cli.Command, q url.Values, flag string) error {
	if !c.IsSet(flag) {
		return nil
	}
	// The front end opens the file, and to it /dev/stdin or /dev/fd/63 would mean its own descriptors.
	if _, err := textfile.ReadRegular(c.String(flag)); err != nil {
		return fmt.Errorf("--%s: %w", flag, err)
	}
	path, err := filepath.EvalSymlinks(c.String(flag))
	if err == nil {
		path, err = filepath.Abs(path)
	}
	q.Set(flag, path)
	return err
}

// usageRows returns a report under its heading, with so many digits after the point.
func usageRows(r *usage.Report, digits int) [][]string {
	number := func(n float64) string { return decimal(n, digits) }
	rows := [][]string{append(r.By, "what", "state", "amount", "unit", "unsure", "cost "+r.Currency)}
	for _, x := range r.Rows {
		rows = append(rows, append(x.Keys, x.What, x.State, number(x.Amount), x.Unit, number(x.Unsure), number(x.Cost)))
	}
	for n := 0; r.Currency == "" && n < len(rows); n++ {
		rows[n] = rows[n][:len(rows[n])-1]
	}
	return rows
}

// decimal rounds a number to so many digits after the point, and drops trailing zeros.
func decimal(n float64, digits int) string {
	return strings.TrimSuffix(strings.TrimRight(strconv.FormatFloat(n, 'f', digits, 64), "0"), ".")
}

func writeCSV(w io.Writer, rows [][]string) error {
	for _, row := range rows {
		if _, err := io.WriteString(w, inert.CSV(row)); err != nil {
			return err
		}
	}
	return nil
}
