package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"os"

	"eucad/api/admin"
)

// findSteps asks the new package's eucad, because only that knows its release's upgrade steps. A finding that is not
// OK means that it would not start on the host.
func (j *job) findSteps(ctx context.Context, packages []Package) error {
	p, err := packageFor(j.facts, packages)
	if err != nil || j.facts["version"] == "" || compareVersions(p.Version, j.facts["version"]) <= 0 {
		return err // a downgrade, or an interrupted installation whose steps were confirmed before
	}
	f, err := os.Open(p.Path)
	if err != nil {
		return err
	}
	defer f.Close()
	out, err := j.run(ctx, f, "steps")
	if err != nil {
		return err
	}
	var found []admin.Finding
	if err := json.Unmarshal([]byte(out), &found); err != nil {
		return problemf("run eucad doctor on that host", "cannot read its upgrade steps: %v", err)
	}
	var obstacles []error
	for _, f := range found {
		if f.OK || f.Skipped {
			j.Findings = append(j.Findings, f)
		} else {
			obstacles = append(obstacles, (*problem)(&f))
		}
	}
	j.tell(j.Progress)
	return errors.Join(obstacles...)
}

// confirmSteps asks the operator only if a step affects the cloud.
func (d *Deployment) confirmSteps(all []*job) error {
	var steps []admin.Finding
	for _, j := range all {
		for _, f := range j.Findings {
			f.Host = j.Host
			steps = append(steps, f)
		}
	}
	if len(steps) == 0 {
		return nil
	}
	return d.Confirm(steps)
}
