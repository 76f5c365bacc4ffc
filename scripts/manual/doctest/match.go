package doctest

import (
	"regexp"
	"strings"
)

const (
	uuid      = `[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}`
	date      = `\d{4}-\d\d-\d\d|(?:\w{3}, \d+ \w{3} \d{4})`
	timeOfDay = `T?\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:Z|\+00:00)?`
	address   = `\d{1,3}(?:[.-]\d{1,3}){3}`
	duration  = `(?:[\d.]+ ?(?:h|ms|m|µs|s))+`
	size      = `[\d.]+ ?(?:[KMGT]iB|B)`
	zone      = `us-east-1[a-f]`
	rule      = `-{3,}`
)

// variables are the parts of a sample that change from run to run, with what may stand in their place.
var variables = []struct{ sample, output string }{
	{`\.\.\.`, `.*`}, {uuid, uuid}, {date, date}, {timeOfDay, timeOfDay}, {address + `\b`, address}, {zone + `\b`, zone},
	{duration + `\b`, duration}, {size + `\b`, size}, {rule, rule}, {`\d+\.\d+`, `[\d.]+`}, {`[ \t]+`, `[ \t]+`},
}

var (
	variable = func() *regexp.Regexp {
		var groups []string
		for _, v := range variables {
			groups = append(groups, "("+v.sample+")")
		}
		return regexp.MustCompile(strings.Join(groups, "|") + `|[[:alnum:]]+|.`)
	}()
	number = regexp.MustCompile(`^\d{5,}$`)
	digit  = regexp.MustCompile(`\d`)
)

// Matches reports whether output differs from a sample only in IDs, addresses, zones, times, sizes, decimal or large
// numbers, and the width of columns. In the sample, a line "..." stands for any lines, and "..." within a line for any
// text.
func Matches(sample, output string) bool {
	var pattern strings.Builder
	for line := range strings.Lines(sample) {
		if line = strings.TrimSpace(line); line == "..." {
			pattern.WriteString(`(?:.*\n)*`)
			continue
		}
		pattern.WriteString(`[ \t]*`)
		for _, match := range variable.FindAllStringSubmatch(line, -1) {
			pattern.WriteString("(?:" + patternOf(match) + ")")
		}
		pattern.WriteString(`\n`)
	}
	return regexp.MustCompile(`^` + pattern.String() + `$`).MatchString(output)
}

// patternOf returns the regular expression for one match of variable.
func patternOf(match []string) string {
	for i, v := range variables {
		if match[i+1] != "" {
			return v.output
		}
	}
	switch word := match[0]; {
	case number.MatchString(word):
		return `[[:xdigit:]]+`
	case len(word) >= 8 && digit.MatchString(word): // an ID
		return `[[:alnum:]]+`
	default:
		return regexp.QuoteMeta(word)
	}
}
