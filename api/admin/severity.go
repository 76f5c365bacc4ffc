package admin

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"eucad/store/base/lazy"
)

// A Severity says how urgently an operator is needed.
type Severity string

// The severities. A finding is never Unknown.
const (
	OK       Severity = "ok"
	Warning  Severity = "warning"
	Unknown  Severity = "unknown"
	Critical Severity = "critical"
)

var severities = []Severity{OK, Warning, Unknown, Critical}

func (s Severity) rank() int { return slices.Index(severities, s) }

// AtLeast reports whether s is as bad as other, or worse.
func (s Severity) AtLeast(other Severity) bool { return s.rank() >= other.rank() }

// NewFinding returns a Finding that is a Warning or Critical.
func NewFinding(s Severity, key, what, fix string) Finding {
	warns := s == Warning
	return Finding{OK: warns, Note: warns, Warning: warns, Key: key, What: what, Fix: fix}
}

// Severity returns OK also for a note and a skipped check.
func (f Finding) Severity() Severity {
	switch {
	case f.Warning:
		return Warning
	case f.OK || f.Skipped:
		return OK
	}
	return Critical
}

// MarshalJSON adds the severity, which programs would otherwise have to derive from four members.
func (f Finding) MarshalJSON() ([]byte, error) {
	type plain Finding
	return json.Marshal(struct {
		Severity Severity `json:"severity"`
		plain
	}{f.Severity(), plain(f)})
}

var figure = lazy.Regexp(`\b[0-9]+\b`)

// Identity returns what stays the same for as long as a finding lasts.
func (f Finding) Identity() string {
	if f.Key == "" {
		return f.Host + "/" + figure().ReplaceAllString(f.What, "")
	}
	return f.Host + "/" + f.Key
}

// Text returns the finding with its host.
func (f Finding) Text() string {
	if f.Host == "" {
		return f.What
	}
	return f.Host + ": " + f.What
}

// OneLine joins the lines of a text, such as those of an error with several causes.
var OneLine = strings.NewReplacer(":\n\t", ": ", "\n\t", "; ", "\n", "; ").Replace

// sortFindings puts the worst first. Among equals, those about storage and hosts come before single items.
func sortFindings(all []Finding) {
	slices.SortStableFunc(all, func(a, b Finding) int { return cmp.Compare(b.Severity().rank(), a.Severity().rank()) })
}
