// Package deploy brings eucad's package onto hosts, another version of it, and off them again.
//
// It runs on the front end, in the operator's command, and reaches hosts by the operator's ssh. It keeps no
// note of how far it is: each run asks the cloud and the hosts how they are, so one that was cut off
// anywhere is finished by the next. What is done on a host is in host.sh. Maintain runs an operator's own
// command on each node, and alone records its progress.
package deploy

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"eucad/api/admin"
	"eucad/store/base/clock"
	"eucad/store/base/file"
)

// A Deployment does one thing with hosts. Its fields are set before.
type Deployment struct {
	Dir      string   // of the front end
	SSH      string   // the command that logs in
	Packages []string // files; without any, the package of this host
	DryRun   bool
	Tell     func(Progress) // is called at once

	// Confirm shows the upgrade steps that affect the cloud before any host is changed. Its error ends the upgrade.
	Confirm func(steps []admin.Finding) error

	api       *admin.Client
	self      string           // this host's name
	frontEnds []admin.FrontEnd // as they were at the beginning

	mu     sync.Mutex
	logins map[string]string // what ssh knows hosts as, by their names in the cloud
}

// Progress is how far a host is.
type Progress struct {
	Host     string          `json:"host"`
	Step     string          `json:"step"`
	Failed   bool            `json:"failed"`
	Findings []admin.Finding `json:"findings,omitempty"` // those that are OK are worth knowing, and stop nothing
}

// A problem is an error with its mend.
type problem admin.Finding

func (p *problem) Error() string { return p.What }

func problemf(fix, format string, args ...any) error {
	return &problem{What: fmt.Sprintf(format, args...), Fix: fix}
}

const (
	hostsAtOnce = 32
	serviceTime = 2 * time.Minute // for a host that runs, to be heard of
	loginsFile  = "logins.json"
	upgradeFile = "upgrade" // has the version of the last one
)

// begin returns the cloud once no other deployment is under way, and none is until end is called.
func (d *Deployment) begin(ctx context.Context) (c admin.Cloud, end func() error, err error) {
	d.api = admin.NewClient(d.Dir)
	if _, err = d.cloud(ctx); err != nil {
		return c, nil, err
	}
	lock, err := file.Lock(ctx, filepath.Join(d.Dir, "deploy.lock"), func() {
		d.Tell(Progress{Host: "(this host)", Step: "waiting for another install, upgrade, uninstall or maintenance"})
	})
	if err != nil {
		return c, nil, err
	}
	d.logins = map[string]string{}
	if b, err := os.ReadFile(filepath.Join(d.Dir, loginsFile)); err == nil {
		_ = json.Unmarshal(b, &d.logins) // else hosts go by their addresses
	}
	if err = d.api.Call(ctx, "GET", "/cloud?volumes=true", &c); err == nil {
		err = d.readFrontEnds(ctx, c)
	}
	if err != nil {
		lock.Close()
	}
	return c, lock.Close, err
}

func (d *Deployment) cloud(ctx context.Context) (c admin.Cloud, err error) {
	err = d.api.Call(ctx, "GET", "/cloud", &c)
	return c, err
}

// member returns the host of that name; the zero Host when the cloud has none.
func member(c admin.Cloud, name string) admin.Host {
	if at := slices.IndexFunc(c.Hosts, func(h admin.Host) bool { return h.Name == name }); at >= 0 {
		return c.Hosts[at]
	}
	return admin.Host{}
}

// jobOf returns one with a host, which is reached as it was installed, else by its address if it is a member.
func (d *Deployment) jobOf(c admin.Cloud, name string) *job {
	if name == d.self {
		return d.newJob(name, local)
	}
	address, _, _ := net.SplitHostPort(cmp.Or(member(c, name).Address, frontEnd(d.frontEnds, name).Address))
	known := cmp.Or(d.logins[name], address)
	j := d.newJob(name, shell{d.SSH, cmp.Or(known, name)})
	j.named = known != ""
	return j
}

// remember notes how a host is logged in to; "" forgets it.
func (d *Deployment) remember(name, login string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.logins[name] = login; login == "" {
		delete(d.logins, name)
	}
	b, _ := json.MarshalIndent(d.logins, "", " ") // of texts
	return file.Write(filepath.Join(d.Dir, loginsFile), b)
}

// roles are those in which a host is expected: as a front end, and as a head or node.
type roles struct{ frontEnd, host bool }

// await returns when the cloud has a host in service with this version.
func (d *Deployment) await(ctx context.Context, name, version string, as roles) (admin.Host, error) {
	ctx, cancel := context.WithTimeout(ctx, serviceTime)
	defer cancel()
	for again := true; again; again = clock.Sleep(ctx, clock.System, 200*time.Millisecond) {
		c, _ := d.cloud(ctx) // it may be starting
		all, _ := d.listFrontEnds(ctx, c)
		h, f := member(c, name), frontEnd(all, name)
		started := f.Version == version && f.Alive
		if as.frontEnd && started && f.Problem != "" {
			return h, problemf("run eucad doctor on that host", "with eucad %s it cannot lead: %s", version, f.Problem)
		}
		if (!as.host || h.Version == version && !h.Lost) && (!as.frontEnd || started) {
			return h, nil
		}
	}
	return admin.Host{}, problemf("run eucad doctor and journalctl -u eucad on that host",
		"eucad is running there, but the host is not in service")
}

// A job is what is done with one host.
type job struct {
	Progress
	shell
	named bool // Host is its name in the cloud
	facts facts
	tell  func(Progress)
}

func (d *Deployment) newJob(title string, s shell) *job {
	return &job{Progress: Progress{Host: title}, shell: s, tell: d.Tell}
}

func (j *job) step(format string, args ...any) {
	j.Step = fmt.Sprintf(format, args...)
	j.tell(j.Progress)
}

// fail ends a job with one error, or several that are joined.
func (j *job) fail(err error) {
	all := []error{err}
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		all = joined.Unwrap()
	}
	for _, err := range all {
		p, _ := errors.AsType[*problem](err)
		j.Findings = append(j.Findings, admin.Finding(*cmp.Or(p, &problem{What: err.Error()})))
	}
	j.Failed = true
	j.step("FAILED %s", j.Step)
}

// each does something for the jobs that have not failed, side by side.
func each(jobs []*job, do func(*job) error) {
	var wg sync.WaitGroup
	room := make(chan struct{}, hostsAtOnce)
	for _, j := range jobs {
		if j.Failed {
			continue
		}
		room <- struct{}{}
		wg.Go(func() {
			defer func() { <-room }()
			if err := do(j); err != nil {
				j.fail(err)
			}
		})
	}
	wg.Wait()
}

// failures returns an error if any job has failed.
func failures(jobs []*job, then string) error {
	failed := slices.DeleteFunc(slices.Clone(jobs), func(j *job) bool { return !j.Failed })
	if len(failed) == 0 {
		return nil
	}
	return fmt.Errorf("%d of %d hosts failed; %s", len(failed), len(jobs), then)
}
