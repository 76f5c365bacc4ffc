package deploy

import (
	"cmp"
	"context"
	"errors"
	"net/url"
	"slices"

	"eucad/api/admin"
	"eucad/store/cloud"
)

// Uninstall lets hosts out of the cloud, and takes all of eucad's off them: nodes, then heads. They
// are named as the cloud or ssh knows them. One that has anything of anybody's stays as it is.
func (d *Deployment) Uninstall(ctx context.Context, hosts []string) error {
	c, end, err := d.begin(ctx)
	if err != nil {
		return err
	}
	defer end()
	var jobs []*job
	for _, name := range hosts {
		jobs = append(jobs, d.jobOf(c, name))
	}
	each(jobs, func(j *job) error {
		if err := j.look(ctx); err != nil {
			return err
		}
		return cmp.Or(j.facts.checkOwner(c), j.checkSame())
	})
	for _, heads := range []bool{false, true} {
		turn := slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return member(c, j.facts["name"]).Head != heads })
		each(turn, func(j *job) error { return d.uninstall(ctx, c, j) })
		for _, j := range turn {
			c.Hosts = slices.DeleteFunc(c.Hosts, func(h admin.Host) bool { return !j.Failed && h.Name == j.facts["name"] })
		}
	}
	return failures(jobs, "to remove a host that no longer exists, use eucad node remove")
}

// checkSame returns an error if the job is named after a host, and ssh has reached another one: zones
// may have the same addresses, and one that is free is given again.
func (j *job) checkSame() error {
	if j.named && j.facts["name"] != j.Host {
		return problemf("run eucad install HOST to record its SSH address", "ssh %s connects to %s",
			j.host, j.facts["name"])
	}
	return nil
}

func (d *Deployment) uninstall(ctx context.Context, c admin.Cloud, j *job) error {
	name := j.facts["name"]
	h := member(c, name)
	inZone := func(o admin.Host) bool { return o.Zone == h.Zone && o != h }
	lastHead := !slices.ContainsFunc(c.Hosts, func(o admin.Host) bool { return inZone(o) && o.Head })
	switch {
	case name == d.self || frontEnd(d.frontEnds, name).Name != "":
		return problemf("stop eucad on it, and run eucad frontend remove "+name+" on another front end", "it is a front end")
	case j.facts.number("guests") > 0 && !d.hasOnlyServiceGuests(ctx, name):
		return guestsProblem(j)
	case h.Head && (h.Volumes > 0 || lastHead && slices.ContainsFunc(c.Hosts, inZone)):
		return problemf("remove the zone's nodes and volumes first",
			"it is the head of %s, which has nodes or volumes", h.Zone)
	case d.DryRun:
		j.step("would be removed")
		return nil
	}
	if j.facts.number("guests") > 0 {
		if err := d.evictServiceGuests(ctx, j); err != nil {
			return err
		}
	}
	j.step("removing")
	if j.facts["ca"] != "" { // else it only has the name of a member
		err := d.api.Call(ctx, "DELETE", "/nodes/"+url.PathEscape(name), new(admin.Member))
		if e, ok := errors.AsType[*admin.Error](err); err != nil && (!ok || e.Code != cloud.NoSuchEntity) {
			return err
		}
	}
	if _, err := j.run(ctx, nil, "remove"); err != nil {
		return err
	}
	j.step("removed")
	if j.facts["ca"] == "" {
		return nil
	}
	return d.remember(name, "")
}

func guestsProblem(j *job) error {
	return problemf("eucad node drain "+j.facts["name"]+"; eucad orphan list on that host shows guests that the cloud "+
		"has no record of", "it has %s guests or disks", j.facts["guests"])
}

// hasOnlyServiceGuests reports whether the cloud has disposable ones on a node, and no other instance.
func (d *Deployment) hasOnlyServiceGuests(ctx context.Context, node string) bool {
	var all []admin.Instance
	err := d.api.Call(ctx, "GET", "/nodes/"+url.PathEscape(node)+"/instances", &all)
	isOwn := func(i admin.Instance) bool { return i.Service == nil || i.Service.Durable }
	return err == nil && len(all) > 0 && !slices.ContainsFunc(all, isOwn)
}

// evictServiceGuests then looks at the host again, which may also have guests that the cloud does not know.
func (d *Deployment) evictServiceGuests(ctx context.Context, j *job) error {
	j.step("ending its service guests")
	path := "/nodes/" + url.PathEscape(j.facts["name"]) + "/service-guests"
	if err := d.api.Call(ctx, "DELETE", path, new(bool)); err != nil {
		return err
	}
	if err := j.look(ctx); err != nil || j.facts.number("guests") == 0 {
		return err
	}
	return guestsProblem(j)
}
