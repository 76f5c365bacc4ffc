package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"eucad/api/admin"
	"eucad/store/base/file"
)

// waves returns the hosts in the order in which they get a new version; those of a wave side by side.
//
// The leader is last: only it migrates the store, which an older eucad may then not read, so until then all can go
// back. Hosts of a newer version work for an older leader, which asks nothing new of them. A downgrade begins with
// the front ends. Either way the standbys come before the leader, so that one of them can take over.
func waves(c admin.Cloud, frontEnds []admin.FrontEnd, down bool) (all [][]admin.Host) {
	const atOnce = 8
	nodes, heads := map[string][]admin.Host{}, map[string][]admin.Host{}
	var zones []string
	for _, h := range c.Hosts {
		switch zones = append(zones, h.Zone); {
		case frontEnd(frontEnds, h.Name).Name != "":
		case h.Diskless: // it is skipped, so it must not be the node that goes first
			all = append(all, []admin.Host{h})
		case h.Head:
			heads[h.Zone] = append(heads[h.Zone], h)
		default:
			nodes[h.Zone] = append(nodes[h.Zone], h)
		}
	}
	slices.Sort(zones)
	for _, zone := range slices.Compact(zones) {
		if n := nodes[zone]; len(n) > 0 { // one goes first, in case that the version does not suit the site
			all = slices.AppendSeq(append(all, n[:1]), slices.Chunk(n[1:], atOnce))
		}
		all = slices.AppendSeq(all, slices.Chunk(heads[zone], 1))
	}
	var fronts [][]admin.Host
	for _, leader := range []bool{false, true} {
		for _, f := range frontEnds {
			if f.Leader == leader {
				fronts = append(fronts, []admin.Host{{Name: f.Name, Version: f.Version}})
			}
		}
	}
	if down {
		slices.Reverse(all)
		return append(fronts, all...)
	}
	return append(all, fronts...)
}

// Upgrade gives all hosts the version of the packages.
func (d *Deployment) Upgrade(ctx context.Context) error {
	c, end, err := d.begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	packages, err := ReadPackages(ctx, d.Packages)
	if err != nil {
		return err
	}
	version := packages[0].Version
	order := waves(c, d.frontEnds, compareVersions(version, c.Version) < 0)
	return d.roll(ctx, c, order, change{
		steps:  func(j *job) error { return j.findSteps(ctx, packages) },
		due:    func(h admin.Host) bool { return h.Version != version },
		target: version,
		version: func(f facts) (string, error) {
			_, err := packageFor(f, packages)
			return version, err
		},
		prepare: func(j *job) error { return j.send(ctx, "prepare", packages) },
		record:  func() error { return file.Write(filepath.Join(d.Dir, upgradeFile), []byte(version)) },
		do:      func(j *job) error { return j.changeTo(ctx, version) },
	})
}

// GoBack gives the hosts that the last Upgrade has changed the version that they had before.
func (d *Deployment) GoBack(ctx context.Context) error {
	c, end, err := d.begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	order := waves(c, d.frontEnds, true)
	last, err := os.ReadFile(filepath.Join(d.Dir, upgradeFile))
	if err != nil {
		return fmt.Errorf("no previous upgrade is recorded; pass the older package instead: %w", err)
	}
	return d.roll(ctx, c, order, change{
		due: func(h admin.Host) bool { return h.Version == string(last) },
		version: func(f facts) (string, error) {
			if f["previous"] == "" {
				return "", problemf("pass the older package: eucad upgrade FILE", "it has no package from before %s", last)
			}
			return f["previous"], nil
		},
		prepare: func(j *job) error {
			_, err := j.run(ctx, nil, "prepare", j.facts["previous"])
			return err
		},
		do: func(j *job) error { return j.changeTo(ctx, j.facts["previous"]) },
	})
}

// A change is of versions: which hosts get one, which, and how.
type change struct {
	due     func(admin.Host) bool
	version func(facts) (string, error)
	steps   func(*job) error // optional: it adds the upgrade steps that affect the host to its findings
	prepare func(*job) error // optional: it changes only the host's caches
	record  func() error     // optional: it is called when all hosts are prepared
	do      func(*job) error
	target  string // the version of all hosts; "" in a rollback
}

func (j *job) changeTo(ctx context.Context, version string) error {
	_, err := j.run(ctx, nil, "change", version)
	return err
}

// prepareAll gives every host all that it needs to install the other version, and to roll back.
func (to change) prepareAll(ctx context.Context, all []*job) error {
	if to.prepare == nil {
		return nil
	}
	each(all, func(j *job) error {
		j.step("preparing")
		if j.facts["version"] != "" { // else its last installation was interrupted
			if _, err := j.keepPackage(ctx); err != nil {
				return err
			}
		}
		return to.prepare(j)
	})
	if err := failures(all, "nothing was changed"); err != nil || to.record == nil {
		return err
	}
	return to.record()
}

// roll looks at all hosts, and then changes wave after wave until one fails.
func (d *Deployment) roll(ctx context.Context, c admin.Cloud, order [][]admin.Host, to change) error {
	jobs := make([][]*job, len(order))
	var diskless []*job
	for n, wave := range order {
		for _, h := range wave {
			if j := d.jobOf(c, h.Name); to.due(h) && h.Diskless {
				j.skipDiskless(h, to.target)
				diskless = append(diskless, j)
			} else if to.due(h) {
				jobs[n] = append(jobs[n], j)
			} else {
				j.step("has %s", h.Version)
			}
		}
	}
	all := slices.Concat(jobs...)
	each(all, func(j *job) error {
		if f := frontEnd(d.frontEnds, j.Host); f.Name != "" && !f.Alive {
			return problemf("bring it back online, or run: eucad frontend remove "+j.Host, "its front end is down")
		}
		if err := j.checkChange(ctx, c, to); err != nil || to.steps == nil {
			return err
		}
		return to.steps(j)
	})
	if err := failures(slices.Concat(all, diskless), "nothing was changed"); err != nil || d.DryRun {
		return err
	}
	if err := d.confirmSteps(all); err != nil {
		return err
	}
	if err := to.prepareAll(ctx, all); err != nil {
		return err
	}
	backedUp := false
	for _, wave := range jobs {
		if !backedUp && len(wave) > 0 && frontEnd(d.frontEnds, wave[0].Host).Name != "" {
			each(wave, func(j *job) error { return j.backUp(ctx) }) // even a standby may take over and migrate the store
			backedUp = true
		}
		each(wave, func(j *job) error { return d.change(ctx, c, j, to) })
		if err := failures(all, "run the command again to resume, or undo it with eucad upgrade --rollback"); err != nil {
			return err
		}
	}
	return nil
}

func (j *job) checkChange(ctx context.Context, c admin.Cloud, to change) error {
	if member(c, j.Host).Lost {
		return problemf("bring the host back online, or run: eucad node remove "+j.Host, "it is lost")
	}
	if err := j.look(ctx); err != nil {
		return err
	}
	f := j.facts
	if j.shell != local {
		if err := cmp.Or(f.checkOwner(c), j.checkSame()); err != nil {
			return err
		}
	}
	if f["active"] == "" {
		return problemf("install eucad's package there, and run eucad setup", "its eucad does not run as eucad.service")
	}
	version, err := to.version(f)
	if err == nil {
		err = errors.Join(f.checkDisk(), neighbours(cmp.Or(member(c, j.Host).Version, c.Version), version))
	}
	if err == nil {
		j.step("has %s, would be upgraded to %s", f["version"], version)
	}
	return err
}

// backUp makes a backup on the job's host, which is a front end.
func (j *job) backUp(ctx context.Context) error {
	j.step("creating a backup")
	path, err := j.run(ctx, nil, "backup")
	if err == nil {
		j.Findings = append(j.Findings, admin.Finding{OK: true, What: "the pre-upgrade backup is " + path})
	}
	return err
}

func (d *Deployment) change(ctx context.Context, c admin.Cloud, j *job, to change) error {
	version, _ := to.version(j.facts) // it was checked
	as := roles{frontEnd: frontEnd(d.frontEnds, j.Host).Name != ""}
	as.host = !as.frontEnd || c.Shared && member(c, j.Host).Name != ""
	if as.frontEnd {
		if err := d.handOver(ctx, j, version); err != nil {
			return err
		}
	}
	j.step("installing eucad %s", version)
	if err := to.do(j); err != nil {
		return err
	}
	if _, err := d.await(ctx, j.Host, version, as); err != nil {
		if ctx.Err() == nil { // the cloud does not know of its version, so GoBack would pass it over
			back := j.changeTo(ctx, j.facts["version"])
			err = errors.Join(err, cmp.Or(back, problemf("", "it rolled back to %s", j.facts["version"])))
		}
		return err
	}
	j.step("has %s", version)
	return nil
}
