package deploy

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"eucad/api/admin"
)

// readFrontEnds notes the cloud's front ends, and which of them this host is.
func (d *Deployment) readFrontEnds(ctx context.Context, c admin.Cloud) (err error) {
	d.self = c.FrontEnd
	if d.frontEnds, err = d.listFrontEnds(ctx, c); err != nil || !c.Shared {
		return err
	}
	name, err := os.ReadFile(filepath.Join(d.Dir, "name"))
	d.self = strings.TrimSpace(string(name))
	return err
}

// listFrontEnds does not ask a cloud on SQLite, whose eucad may be too old to answer.
func (d *Deployment) listFrontEnds(ctx context.Context, c admin.Cloud) ([]admin.FrontEnd, error) {
	if c.Shared {
		return d.api.FrontEnds(ctx)
	}
	return []admin.FrontEnd{{Name: c.FrontEnd, Version: c.Version, Leader: true, Alive: true}}, nil
}

// frontEnd returns the front end of that name; the zero FrontEnd if there is none.
func frontEnd(all []admin.FrontEnd, name string) admin.FrontEnd {
	if at := slices.IndexFunc(all, func(f admin.FrontEnd) bool { return f.Name == name }); at >= 0 {
		return all[at]
	}
	return admin.FrontEnd{}
}

// handOver makes a standby that has the version the leader, if the job's host leads and there are others.
func (d *Deployment) handOver(ctx context.Context, j *job, version string) error {
	if len(d.frontEnds) < 2 {
		return nil
	}
	all, err := d.api.FrontEnds(ctx)
	if err != nil || !frontEnd(all, j.Host).Leader {
		return err
	}
	at := slices.IndexFunc(all, func(f admin.FrontEnd) bool { return f.CanTakeOver() && f.Version == version })
	if at < 0 {
		return problemf("eucad frontend list shows what is wrong with the standbys",
			"it leads, and no standby with eucad %s can take over", version)
	}
	j.step("handing the lead over to %s", all[at].Name)
	_, err = d.api.Handover(ctx, all[at].Name)
	return err
}
