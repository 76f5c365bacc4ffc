package sla

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"eucad/store/base/textfile"
	"eucad/store/cloud/usage"
)

// A Target has the percentage that is promised for each objective. A nil field inherits its value.
type Target struct {
	Availability, Starts, Admission, Reservations, Notices *float64

	StartSeconds *int64 // within which a start counts as in time
}

// defaults follow EC2, which promises 99.5 % for a single instance and no capacity without a reservation. The start
// time leaves room for a Spot instance's notice and shutdown.
var defaults = Target{Availability: new(99.5), Starts: new(99.0), StartSeconds: new(int64(300)), Admission: new(0.0),
	Reservations: new(100.0), Notices: new(100.0)}

// Targets are those of a site. The zero value has the defaults.
type Targets struct {
	Target
	Accounts map[string]Target // by name or id

	doc *textfile.Document // nil without a file
}

// LoadTargets reads a JSON file of Targets; "" has the defaults.
func LoadTargets(path string) (*Targets, error) {
	if path == "" {
		return &Targets{}, nil
	}
	f, err := textfile.ReadRegular(path)
	var t *Targets
	if err == nil {
		t, err = parseTargets(f)
	}
	if err != nil {
		return nil, fmt.Errorf("service-level targets: %w", err)
	}
	return t, nil
}

func parseTargets(f textfile.File) (t *Targets, err error) {
	t = &Targets{}
	if t.doc, err = f.JSON(t); err != nil {
		return nil, fmt.Errorf(`%w (example file: {"Availability": 99.9, "Accounts": {"alice": {"StartSeconds": 60}}})`, err)
	}
	err = t.check(func(field string) textfile.Position { return t.doc.At(field) })
	for _, name := range slices.Sorted(maps.Keys(t.Accounts)) {
		at := func(field string) textfile.Position { return t.doc.At("Accounts", name, field) }
		err = cmp.Or(err, t.Accounts[name].check(at))
	}
	if err != nil {
		return nil, err
	}
	return t, nil
}

// field returns the name and the value of the field of an objective.
func (t Target) field(o usage.Objective) (string, *float64) {
	switch o {
	case usage.Availability:
		return "Availability", t.Availability
	case usage.Starts:
		return "Starts", t.Starts
	case usage.Admission:
		return "Admission", t.Admission
	case usage.Reservations:
		return "Reservations", t.Reservations
	}
	return "Notices", t.Notices
}

func (t Target) check(at func(field string) textfile.Position) error {
	for _, o := range usage.Objectives {
		switch name, percent := t.field(o); {
		case percent == nil:
		case *percent < 0 || *percent > 100:
			return at(name).Errorf("%s must be a percentage from 0 to 100, not %g", name, *percent)
		case *percent > 0 && *percent <= 1: // almost certainly a ratio, with which nothing would ever be a breach
			return at(name).Errorf("%s is a percentage: write %.6g instead of %g", name, 100**percent, *percent)
		}
	}
	if s := t.StartSeconds; s != nil && (*s < 1 || *s > usage.MaxStartSeconds) {
		return at("StartSeconds").Errorf("StartSeconds must be from 1 to %d, not %d", usage.MaxStartSeconds, *s)
	}
	return nil
}

// of returns an account's target for an objective, and its limit for starts.
func (t *Targets) of(id, name string, o usage.Objective) (percent float64, startSeconds int64) {
	var seconds *int64
	var p *float64
	for _, next := range []Target{t.Accounts[id], t.Accounts[name], t.Target, defaults} {
		_, field := next.field(o)
		p, seconds = cmp.Or(p, field), cmp.Or(seconds, next.StartSeconds)
	}
	return *p, *seconds
}

// warnings describes the overrides that match no account. That is no error, because accounts come and go.
func (t *Targets) warnings(names map[string]string) (all []string) {
	known := map[string]bool{}
	for id, name := range names {
		known[id], known[name] = true, true
	}
	for _, name := range slices.Sorted(maps.Keys(t.Accounts)) {
		if !known[name] {
			all = append(all, t.doc.At("Accounts", name).Errorf("there is no account %.60q", name).Error())
		}
	}
	return all
}
