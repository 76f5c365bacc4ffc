package trace

import (
	"encoding/csv"
	"slices"
	"strings"

	"eucad/store/base/lazy"
)

// The columns that a sacctReader uses, as indexes of a sacctJob. Only the last is optional.
const (
	jobID = iota
	jobStart
	jobEnd
	jobNodes
	jobPartition
)

var sacctNames = sacctJob{"JobID", "Start", "End", "NodeList", "Partition"}

type sacctJob [jobPartition + 1]string

// maxSurplus limits the delimiters within the fields of one line, and so the ways to read it.
const maxSurplus = 20

var (
	// sacctDelimiter finds what follows the first name of a header.
	sacctDelimiter = lazy.Regexp(`^\s*"?\w+"? *([^\w" ]+)`)

	// freeText matches the columns that can contain a delimiter, which sacct does not escape.
	freeText = lazy.Regexp(`(?i)^(JobName|\w*Comment|Constraints|Container|Extra|Flags|Licenses|McsLabel|Reason|` +
		`Std(In|Out|Err)|SubmitLine|\w*TRES\w*|WCKey|WorkDir)$`)

	jobIDPattern = lazy.Regexp(`^\d+([_+.]\S+)?$`)
)

// sacctColumns splits the lines of sacct's output, also after a spreadsheet has saved it.
type sacctColumns struct {
	delimiter string
	quoted    bool // its fields may be quoted, as in CSV
	names     []string
	used      []sacctColumn // from left to right
	textLast  bool          // free text follows the last used column
}

type sacctColumn struct {
	field, index int  // in a sacctJob, and in the header
	afterText    bool // free text lies between it and the previous one
}

// readHeader reports a header that lacks a column to t.
func (c *sacctColumns) readHeader(t *text, header string) {
	m := sacctDelimiter().FindStringSubmatch(header)
	if m == nil {
		t.fail("%.60q is neither a header of sacct with | between its columns, nor the Standard Workload Format", header)
		return
	}
	if c.delimiter = m[1]; strings.Trim(c.delimiter, c.delimiter[:1]) == "" && strings.Contains(",;\t", c.delimiter[:1]) {
		c.delimiter, c.quoted = c.delimiter[:1], true
	}
	c.quoted = c.quoted || len(c.delimiter) == 1 && strings.Contains(header, `"`)
	c.names = c.split(nil, header)
	var found sacctJob
	for index, name := range c.names {
		if strings.EqualFold(name, "JobIDRaw") {
			name = sacctNames[jobID]
		}
		field := slices.IndexFunc(sacctNames[:], func(n string) bool { return strings.EqualFold(n, name) })
		if field >= 0 && found[field] == "" {
			c.used, c.textLast, found[field] = append(c.used, sacctColumn{field, index, c.textLast}), false, name
		}
		c.textLast = c.textLast || freeText().MatchString(name)
	}
	if field := slices.Index(found[:jobPartition], ""); field >= 0 {
		t.fail("the header has no column %s", sacctNames[field])
	}
}

// split appends the fields of a line to row.
func (c *sacctColumns) split(row []string, line string) []string {
	fields := strings.SplitSeq(line, c.delimiter)
	if c.quoted && strings.Contains(line, `"`) {
		r := csv.NewReader(strings.NewReader(line))
		r.Comma, r.TrimLeadingSpace = rune(c.delimiter[0]), c.delimiter != "\t"
		if record, err := r.Read(); err == nil { // or sacct has printed a quote as it is
			fields = slices.Values(record)
		}
	}
	for field := range fields {
		row = append(row, strings.TrimSpace(field))
	}
	return row
}

// job returns the used fields of a row, or false if it has too few, or there is not exactly one way to read it.
func (c *sacctColumns) job(row []string, isTime func(string) bool) (j sacctJob, ok bool) {
	surplus := len(row) - len(c.names)
	if surplus == 0 {
		for _, u := range c.used {
			j[u.field] = row[u.index]
		}
		return j, true
	}
	if surplus < 0 || surplus > maxSurplus {
		return j, false
	}
	readings := map[sacctJob]bool{}
	var read func(used []sacctColumn, shift int, so sacctJob)
	read = func(used []sacctColumn, shift int, so sacctJob) {
		if len(used) == 0 {
			if shift == surplus || c.textLast {
				j, readings[so] = so, true
			}
			return
		}
		u, first := used[0], shift
		for ; shift <= surplus && (shift == first || u.afterText) && len(readings) < 2; shift++ {
			isList := u.field == jobNodes && c.delimiter == ","
			for last := shift; last <= surplus && (last == shift || isList); last++ {
				so[u.field] = strings.Join(row[u.index+shift:u.index+last+1], ",")
				if fits(u.field, so[u.field], isTime) {
					read(used[1:], last, so)
				}
			}
		}
	}
	read(c.used, 0, sacctJob{})
	return j, len(readings) == 1
}

// fits reports whether a field can have a value.
func fits(field int, value string, isTime func(string) bool) bool {
	switch field {
	case jobID:
		return jobIDPattern().MatchString(value)
	case jobStart, jobEnd:
		return isUnset(value) || isTime(value)
	case jobNodes:
		return isUnset(value) || value != "" && !strings.ContainsAny(value, ` +="`) &&
			strings.Count(value, "[") == strings.Count(value, "]")
	}
	return true
}

func isUnset(value string) bool {
	return slices.Contains([]string{"Unknown", "None", "None assigned", "(null)"}, value)
}
