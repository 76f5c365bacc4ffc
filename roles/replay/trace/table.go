package trace

import (
	"cmp"
	"encoding/csv"
	"errors"
	"io"
	"slices"
	"strings"
)

// A table is a CSV file, as any spreadsheet saves it.
type table struct {
	*text
	row []string // the current one

	note    func(line int, text string)
	unnamed []int // columns

	records *csv.Reader
	columns map[string]int
	width   int // of the first row

	unread string // the rest of the line that records is reading
	size   int    // of the current record so far
	before int    // the lines before the first row
}

// newTable reads the first row. It skips blank lines and comments before that, and detects the separator.
func newTable(in *text, r *Reader) (*table, error) {
	t := &table{text: in, note: r.note}
	for isBlank(t.unread) || isComment(t.unread) || strings.HasPrefix(strings.TrimLeft(t.unread, `"`), "sep=") {
		var err error
		if t.unread, err = in.next(); err != nil {
			return nil, err
		}
	}
	t.records, t.before = csv.NewReader(t), in.Line-1
	t.records.FieldsPerRecord, t.records.ReuseRecord = -1, true
	unquoted := ""
	for n, part := range strings.Split(t.unread, `"`) {
		if n%2 == 0 {
			unquoted += part
		}
	}
	switch commas := strings.Count(unquoted, ","); {
	case strings.Count(unquoted, "\t") > commas/2:
		t.records.Comma, t.usualMark = '\t', 0
	case strings.Count(unquoted, ";") > commas/2:
		t.records.Comma, t.usualMark = ';', ','
	}
	t.records.TrimLeadingSpace = t.records.Comma != '\t'
	t.unread += "\n"
	err := t.nextRow()
	t.width = len(t.row)
	return t, err
}

func isComment(line string) bool { return strings.HasPrefix(strings.TrimLeft(line, ` "`), "#") }

// Read gives the csv.Reader one line at a time, so that the position is that of the current row.
func (t *table) Read(b []byte) (int, error) {
	if t.unread == "" {
		line, err := t.next()
		if err != nil {
			return 0, err
		}
		if t.size == 0 && t.width > 0 && isComment(line) {
			t.note(t.Line, "skipped lines that start with #")
			line = ""
		}
		if t.size += len(line); t.size > maxLine {
			return 0, errOpenQuote
		}
		t.unread = line + "\n"
	}
	n := copy(b, t.unread)
	t.unread = t.unread[n:]
	return n, nil
}

var errOpenQuote = errors.New("a quote is not closed")

// nextRow reads the next row that is not empty, or returns io.EOF.
func (t *table) nextRow() error {
	for {
		start := t.Position
		start.Line++
		t.size = 0
		row, err := t.records.Read()
		if bad, ok := errors.AsType[*csv.ParseError](err); ok {
			start.Line = t.before + bad.StartLine
			return start.Errorf("%w", bad.Err)
		}
		if err == errOpenQuote {
			return start.Errorf("%w", err)
		}
		if err != nil {
			return err
		}
		first := "" // that is not empty
		for n := range row {
			row[n] = strings.TrimSpace(row[n])
			first = cmp.Or(first, row[n])
		}
		switch t.row = row; {
		case first == "":
		case t.width > 0 && len(row) != t.width:
			return t.Errorf("has %d fields, but the first row has %d", len(row), t.width)
		case t.width > 0 && slices.Contains(totalLabels, strings.ToLower(strings.TrimSuffix(first, ":"))):
			return t.Errorf("looks like a row of totals; delete it, or rename %q", first)
		case slices.ContainsFunc(t.unnamed, func(n int) bool { return row[n] != "" }):
			t.note(t.Line, "rows with an ignored value in a column that has no name")
			return nil
		default:
			return nil
		}
	}
}

// totalLabels start the row of sums that people add below a table. As a node, it would double the capacity.
var totalLabels = []string{"total", "totals", "subtotal", "grand total", "sum", "sums", "summe", "gesamt", "average"}

// names returns the current row as column names.
func (t *table) names() []string {
	var names []string
	for _, cell := range t.row {
		names = append(names, strings.ReplaceAll(strings.ToLower(cell), " ", "_"))
	}
	return names
}

// header takes the columns from names. Columns that are neither required nor optional are returned as unused.
func (t *table) header(names, required []string, optional ...string) (unused []string, err error) {
	t.columns = map[string]int{}
	for n, name := range names {
		if _, twice := t.columns[name]; twice {
			return nil, t.Errorf("the column %s appears twice", name)
		}
		if slices.Contains(required, name) || slices.Contains(optional, name) {
			t.columns[name] = n
		} else if name != "" {
			unused = append(unused, name)
		} else {
			t.unnamed = append(t.unnamed, n)
		}
	}
	for _, name := range required {
		if _, ok := t.columns[name]; !ok {
			return nil, t.Errorf("no column %s: this format needs a header with %s, but found %.80q", name,
				strings.Join(required, ", "), strings.Join(t.row, ","))
		}
	}
	return unused, nil
}

// cell returns a value of the current row, or "" if the table lacks the column.
func (t *table) cell(column string) string {
	if n, ok := t.columns[column]; ok {
		return t.row[n]
	}
	return ""
}

// each calls f for each further row, until a value is bad.
func (t *table) each(f func() error) error {
	for {
		err := t.nextRow()
		if err == nil {
			err = f()
		}
		switch {
		case t.err != nil:
			return t.err
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		}
	}
}
