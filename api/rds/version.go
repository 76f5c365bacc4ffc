package rds

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"eucad/api/protocol"
	"eucad/api/rds/engine"
	"eucad/api/serviceguest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

const auroraMySQL = "aurora-mysql"

// A family is a major version of an engine.
type family struct {
	engine, major string
	simulated     string // the version that a simulation pretends to have installed
}

// families lists each engine's from the oldest to the newest.
var families = []family{
	{auroraMySQL, "8.0", "8.0.42"}, {auroraMySQL, "8.4", "8.4.7"},
	{"aurora-postgresql", "15", "15.15"}, {"aurora-postgresql", "16", "16.11"}, {"aurora-postgresql", "17", "17.7"},
	{"aurora-postgresql", "18", "18.1"},
	{"mysql", "8.0", "8.0.42"}, {"mysql", "8.4", "8.4.7"},
	{"postgres", "15", "15.15"}, {"postgres", "16", "16.11"}, {"postgres", "17", "17.7"}, {"postgres", "18", "18.1"},
}

// auroraReleases are those of Aurora MySQL 3, with the versions of MySQL that they follow.
var auroraReleases = []struct{ aurora, mysql string }{
	{"3.04.0", "8.0.28"}, {"3.05.2", "8.0.32"}, {"3.06.0", "8.0.34"}, {"3.07.1", "8.0.36"}, {"3.08.2", "8.0.39"},
	{"3.10.0", "8.0.42"},
}

func isAurora(name string) bool { return strings.HasPrefix(name, "aurora") }
func isMySQL(name string) bool  { return strings.HasSuffix(name, "mysql") }

// name returns f's as a family of parameter groups.
func (f family) name() string { return f.engine + f.major }

func (f family) pack() string {
	if isMySQL(f.engine) {
		return "mysql" + f.major
	}
	return "postgres" + f.major
}

func (f family) defaultParameterGroup() string { return "default." + f.name() }

func (f family) defaultOptionGroup() string {
	return "default:" + f.engine + "-" + strings.ReplaceAll(f.major, ".", "-")
}

// has reports whether a version is f's major version, or one of its minor versions.
func (f family) has(version string) bool {
	minor, ok := strings.CutPrefix(version, f.major)
	return ok && (protocol.Matches(`(\.\d{1,3})?`, minor) ||
		f.engine == auroraMySQL && protocol.Matches(`\.mysql_aurora(\.\d{1,3}){3}`, minor))
}

func findFamily(match func(family) bool) (family, bool) {
	if at := slices.IndexFunc(families, match); at >= 0 {
		return families[at], true
	}
	return family{}, false
}

func familyOf(d *rds.Data) family {
	f, _ := findFamily(func(f family) bool { return f.engine == d.Engine && f.pack() == d.Pack })
	return f
}

func familyNamed(name string) (family, error) {
	f, ok := findFamily(func(f family) bool { return f.name() == strings.ToLower(name) })
	if !ok {
		return f, invalid("ParameterGroupFamily %s is not a valid parameter group family. This cloud has mysql8.0, "+
			"mysql8.4, postgres15 to postgres18, and the same versions of aurora-mysql and aurora-postgresql.",
			cloud.Clip(name))
	}
	return f, nil
}

func checkEngine(name string) error {
	if _, ok := findFamily(func(f family) bool { return f.engine == name }); ok {
		return nil
	}
	return invalid("Invalid DB engine: %s. This cloud runs mysql, postgres, aurora-mysql and aurora-postgresql. Choose "+
		"one of those, or run the database on an instance with a volume.", cloud.Clip(name))
}

// familyWith returns the family of an engine's version.
func familyWith(name, version string) (family, error) {
	f, ok := findFamily(func(f family) bool { return f.engine == name && f.has(version) })
	if !ok {
		return f, cmp.Or(checkEngine(name), conflicting("Cannot find version %s for %s. This cloud runs MySQL 8.0 and "+
			"8.4, and PostgreSQL 15 to 18. Choose a version from DescribeDBEngineVersions.", cloud.Clip(version), name))
	}
	return f, nil
}

// installed returns the version of a family's pack. A simulation has any that is requested.
func (s *server) installed(ctx context.Context, rx store.Rx, f family, requested string) (string, error) {
	version, err := s.Guests.PackVersion(ctx, rx, f.pack())
	switch {
	case err != nil || version != "":
		return version, err
	case f.engine != auroraMySQL && f.has(requested) && engine.CompareVersions(requested, f.simulated) > 0:
		return requested, nil
	}
	return f.simulated, nil
}

func isMissingPack(err error) bool { return cloud.FaultCode(err) == serviceguest.NoPack }

// explainPack gives the Fault for a missing pack the code of an unknown version.
func explainPack(err error) error {
	if f, ok := errors.AsType[*cloud.Fault](err); ok && isMissingPack(err) {
		return conflicting("%s", f.Msg)
	}
	return err
}

// chooseVersion sets the versions of new data. Without a requested one, it takes the engine's newest installed pack.
func (s *server) chooseVersion(ctx context.Context, rx store.Rx, d *rds.Data, requested string) (err error) {
	if err = checkEngine(d.Engine); err == nil && requested != "" {
		_, err = familyWith(d.Engine, requested)
	}
	if err != nil {
		return err
	}
	for _, f := range slices.Backward(families) {
		if f.engine != d.Engine || requested != "" && !f.has(requested) {
			continue
		}
		version, packErr := s.installed(ctx, rx, f, requested)
		if !isMissingPack(packErr) {
			d.Pack, d.Requested, d.Running = f.pack(), requested, version
			return packErr
		}
		err = cmp.Or(err, packErr)
	}
	return explainPack(err)
}

// versionOf returns the EngineVersion to report. It is the requested one, because Terraform takes another for drift,
// unless that is newer than what runs. Aurora MySQL's own names say nothing about the community's engine.
func versionOf(d *rds.Data) string {
	f := familyOf(d)
	switch {
	case strings.Contains(d.Requested, "aurora"):
		return d.Requested
	case d.Engine == auroraMySQL:
		return auroraName(f, d.Running)
	case d.Requested == "" || d.Requested == f.major || engine.CompareVersions(d.Requested, d.Running) > 0:
		return d.Running
	}
	return d.Requested
}

func auroraName(f family, running string) string {
	if f.major != "8.0" { // later releases have MySQL's numbers
		return f.major + ".mysql_aurora." + running
	}
	release := auroraReleases[0]
	for _, r := range auroraReleases {
		if engine.CompareVersions(r.mysql, running) <= 0 {
			release = r
		}
	}
	return "8.0.mysql_aurora." + release.aurora
}

// requestVersion records another minor version, and reports whether the database must be upgraded for it.
func (s *server) requestVersion(ctx context.Context, rx store.Rx, d *rds.Data, requested string) (bool, error) {
	f := familyOf(d)
	if requested == "" {
		return false, nil
	}
	if !f.has(requested) {
		return false, conflicting("Cannot upgrade %s from %s to %s. This cloud has no major version upgrades. Create a "+
			"database with that version, and load a dump into it.", d.Engine, versionOf(d), cloud.Clip(requested))
	}
	before := versionOf(d)
	d.Requested = requested
	version, err := s.installed(ctx, rx, f, requested)
	switch {
	case isMissingPack(err): // the database keeps the pack that it has
		return false, nil
	case err != nil || engine.CompareVersions(version, d.Running) <= 0:
		return false, err
	case s.Guests.Simulated:
		d.Running = version
		return false, nil
	case d.Engine == auroraMySQL:
		return versionOf(d) != before, nil
	}
	return engine.CompareVersions(requested, d.Running) > 0, nil
}
