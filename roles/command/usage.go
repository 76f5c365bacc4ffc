package command

import (
	"cmp"
	"encoding/csv"
	"errors"
	"io"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"eucad/store/usage"
)

func usageCommand() *cli.Command {
	return &cli.Command{
		Name:  "usage",
		Usage: "show what accounts have used, and what that costs",
		Description: "Usage is kept by the hour. UNSURE is the part for which an instance counts as it was last\n" +
			"seen, because its node was lost or the front end away.",
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "from", Usage: timeUsage + " (default: this month)"}, toFlag, accountFlag,
			&cli.StringFlag{Name: "by", Value: "account", Usage: "some of account,type,zone,tag,tag:KEY,hour,day,month"},
			&cli.StringFlag{Name: "prices", Usage: "JSON `FILE` with other prices than the front end's"},
			&cli.BoolFlag{Name: "csv", Usage: "print CSV"}, jsonFlag,
		},
		Action: showUsage,
	}
}

func showUsage(c *cli.Context) error {
	if c.Bool("csv") && c.Bool("json") {
		return errors.New("it is --csv or --json, not both")
	}
	q := given(c, "from", "to", "account")
	if !c.IsSet("from") && !c.IsSet("to") {
		q.Set("from", time.Now().UTC().Format("2006-01"))
	}
	q["by"] = strings.FieldsFunc(c.String("by"), func(r rune) bool { return r == ',' })
	if c.IsSet("prices") {
		path, err := filepath.Abs(c.String("prices"))
		if err != nil {
			return err
		}
		q.Set("prices", path)
	}
	var written error
	err := show(c, "GET", "/usage?"+q.Encode(), func(t table, r usage.Report) {
		if c.Bool("csv") {
			written = writeCSV(c.App.Writer, usageRows(r, 9))
			return
		}
		for n, row := range usageRows(r, 4) {
			cells := make([]any, len(row))
			for i, cell := range row {
				if cells[i] = cell; n == 0 {
					cells[i] = strings.ToUpper(cell)
				}
			}
			t.row(cells...)
		}
	})
	return cmp.Or(err, written)
}

// usageRows returns a report under its heading, with so many digits after the point.
func usageRows(r usage.Report, digits int) [][]string {
	number := func(n float64) string {
		return strings.TrimSuffix(strings.TrimRight(strconv.FormatFloat(n, 'f', digits, 64), "0"), ".")
	}
	rows := [][]string{append(r.By, "what", "state", "amount", "unit", "unsure", "cost "+r.Currency)}
	for _, x := range r.Rows {
		rows = append(rows, append(x.Keys, x.What, x.State, number(x.Amount), x.Unit, number(x.Unsure), number(x.Cost)))
	}
	for n := 0; r.Currency == "" && n < len(rows); n++ {
		rows[n] = rows[n][:len(rows[n])-1]
	}
	return rows
}

func writeCSV(w io.Writer, rows [][]string) error {
	for _, row := range rows {
		for n, cell := range row {
			if row[n] = harmless(cell, ""); strings.IndexAny(row[n], "=+-@") == 0 { // a spreadsheet would run such a tag
				row[n] = "'" + row[n]
			}
		}
	}
	return csv.NewWriter(w).WriteAll(rows)
}
