package trace

import (
	"strings"

	"eucad/api/ec2/action"
	"eucad/store/cloud"
)

// Tags holds keys and values, each followed by a NUL, which no text file contains. It keeps a VM comparable.
type Tags string

// List returns the tags.
func (t Tags) List() (all []cloud.Tag) {
	for parts := strings.Split(string(t), "\x00"); len(parts) > 2; parts = parts[2:] {
		all = append(all, cloud.Tag{Key: parts[0], Value: parts[1]})
	}
	return all
}

const tagPrefix = "tag:"

// tagColumns returns the header's columns tag:KEY. It also restores their spelling in names: keys are case-sensitive.
func (t *table) tagColumns(names []string) (columns []string) {
	for n, name := range names {
		if strings.HasPrefix(name, tagPrefix) {
			names[n] = tagPrefix + t.row[n][len(tagPrefix):]
			columns = append(columns, names[n])
		}
	}
	return columns
}

// tags returns those of the current row. An empty cell is no tag.
func (t *table) tags(columns []string) (all Tags) {
	count := 0
	for _, column := range columns {
		tag := cloud.Tag{Key: column[len(tagPrefix):], Value: t.cell(column)}
		if tag.Value == "" {
			continue
		}
		if err := action.CheckTag(tag); err != nil {
			t.fail("%.40s: %v", column, err)
		}
		if count++; count > action.MaxTags {
			t.fail("more than %d tags", action.MaxTags)
			break
		}
		all += Tags(tag.Key + "\x00" + tag.Value + "\x00")
	}
	return all
}
