package deploy

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v7"

	"eucad/api/admin"
	"eucad/store/base/clock"
	"eucad/store/base/file"
	"eucad/store/cloud"
)

// MaintainOptions say what to do on which nodes.
type MaintainOptions struct {
	Nodes   []string // none for all
	Run     string   // a shell command, which may reboot the host
	Ready   string   // a shell command that succeeds when the site can spare the host; optional
	Timeout time.Duration

	Resume, Abandon           bool
	AllowRestart, AllowOutage bool

	// SelfTest tests a cordoned node, and returns what is wrong. With nil, nodes are not tested.
	SelfTest func(ctx context.Context, node string, progress func(string)) ([]admin.Finding, error)
}

// A maintenance is one run of Maintain. No host can tell whether the operator's command is due, so unlike other
// deployments it records each step in the cloud before it takes it.
type maintenance struct {
	*Deployment
	MaintainOptions
	owner  string
	hosts  admin.Cloud
	record admin.Maintenance
}

// Maintain drains each node in turn, runs a command there, tests the node, and returns it to service.
func (d *Deployment) Maintain(ctx context.Context, o MaintainOptions) error {
	m := &maintenance{Deployment: d, MaintainOptions: o, owner: rand.Text()}
	end, err := m.open(ctx)
	if err != nil {
		return err
	}
	defer end()
	if o.Resume || o.Abandon {
		err = m.save(ctx, "resume", url.Values{})
	} else {
		err = m.start(ctx)
	}
	if err != nil || d.DryRun {
		return err
	}
	defer m.holdLease(ctx)()
	if o.Abandon {
		return m.abandon(ctx)
	}
	for _, name := range m.record.Pending {
		if len(o.Nodes) > 0 && !slices.Contains(o.Nodes, name) {
			return fmt.Errorf("the unfinished maintenance includes %s; name no nodes, or end it with --abandon", name)
		}
	}
	for len(m.record.Pending) > 0 {
		j := d.jobOf(m.hosts, m.record.Pending[0])
		if err := m.maintain(ctx, j); err != nil {
			j.fail(cmp.Or(context.Cause(ctx), err))
			return fmt.Errorf("stopped at %s, which %s; to continue, repeat the command with --resume", j.Host, m.leftAs())
		}
	}
	return nil
}

// open takes this host's locks, and reads the cloud's hosts.
func (m *maintenance) open(ctx context.Context) (end func(), err error) {
	m.api = admin.NewClient(m.Dir)
	_, err = m.cloud(ctx)
	if m.Resume && !isFinal(err) { // this host may have just booted
		err = m.wait(ctx, m.newJob("(this host)", local), func(ctx context.Context) error {
			_, err := m.cloud(ctx)
			return err
		})
	}
	if e, ok := errors.AsType[*admin.Error](err); ok && e.Code == admin.SingleHost {
		return nil, m.refuseSingleHost(ctx)
	}
	if err != nil {
		return nil, err
	}
	once, giveUp := context.WithCancel(ctx)
	defer giveUp()
	lock, err := file.Lock(once, filepath.Join(m.Dir, "maintain.lock"), giveUp)
	if errors.Is(err, context.Canceled) {
		return nil, errors.New("eucad node maintain is already running on this host; wait for it, or interrupt it")
	}
	if err != nil {
		return nil, err
	}
	var unlock func() error
	if m.hosts, unlock, err = m.begin(ctx); err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return func() { unlock(); lock.Close() }, nil
}

// refuseSingleHost says why a cloud that accepts no other hosts cannot be maintained node by node.
func (m *maintenance) refuseSingleHost(ctx context.Context) error {
	var nodes []admin.Node
	if err := m.api.Call(ctx, "GET", "/nodes", &nodes); err != nil {
		return err
	}
	if slices.ContainsFunc(nodes, func(n admin.Node) bool { return n.Kind == "sim" }) {
		return errors.New("simulated nodes have no hosts to maintain; to rehearse the moves, use eucad node drain")
	}
	return errors.New("this cloud has only one host, and even --allow-outage needs a second one; run the command " +
		"and reboot the host yourself (docs/operate/restarts.md), or add a host (docs/install/grow.md)")
}

// start checks all nodes before it records them.
func (m *maintenance) start(ctx context.Context) error {
	names, err := m.selectNodes(ctx)
	if err != nil {
		return err
	}
	var jobs []*job
	for _, name := range names {
		jobs = append(jobs, m.jobOf(m.hosts, name))
	}
	each(jobs, func(j *job) error {
		if err := m.identify(ctx, j); err != nil {
			return err
		}
		d, err := m.downtime(ctx, j)
		if err = cmp.Or(err, problems(d.Down, d.Quorum, d.Outages)); err == nil {
			j.step("is number %d of %d", slices.Index(names, j.Host)+1, len(names))
		}
		return err
	})
	if err := failures(jobs, "nothing was changed"); err != nil || m.DryRun {
		return err
	}
	return m.save(ctx, "start", url.Values{"node": names})
}

// selectNodes returns them in order. This host is last, because its reboot ends the run.
func (m *maintenance) selectNodes(ctx context.Context) (names []string, err error) {
	for _, name := range m.Nodes {
		if !member(m.hosts, name).Node {
			return nil, fmt.Errorf("there is no node %q; see eucad node list", name)
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		if names, err = m.ownNodes(ctx); err != nil {
			return nil, err
		}
	}
	if at := slices.Index(names, m.self); at >= 0 {
		names = append(slices.Delete(names, at, at+1), m.self)
	}
	return names, nil
}

// ownNodes returns the nodes that run nobody else's work, and reports all other hosts.
func (m *maintenance) ownNodes(ctx context.Context) (names []string, _ error) {
	var nodes []admin.Node
	if err := m.call(ctx, "GET", "/nodes", &nodes); err != nil {
		return nil, err
	}
	for _, n := range nodes {
		if n.Lending == nil {
			names = append(names, n.Name)
		} else {
			m.Tell(Progress{Host: n.Name, Step: "skipped: a " + n.Lending.Kind() + " must be named"})
		}
	}
	for _, h := range m.hosts.Hosts {
		if !h.Node {
			m.Tell(Progress{Host: h.Name, Step: "skipped: not a node"})
		}
	}
	for _, f := range m.frontEnds {
		if member(m.hosts, f.Name).Name == "" {
			m.Tell(Progress{Host: f.Name, Step: "skipped: not a node"})
		}
	}
	if len(names) == 0 {
		return nil, errors.New("there are no nodes to maintain; see eucad node list")
	}
	return names, nil
}

func (m *maintenance) abandon(ctx context.Context) error {
	left := Progress{Host: m.record.Pending[0], Step: "abandoned; it " + m.leftAs()}
	if err := m.save(ctx, "abandon", url.Values{}); err != nil {
		return err
	}
	m.Tell(left)
	return nil
}

// leftAs describes the node in hand.
func (m *maintenance) leftAs() string {
	if m.record.Step == "" {
		return "was not changed"
	}
	return "stays cordoned"
}

// save changes the cloud's record. It fails once another run has taken over.
func (m *maintenance) save(ctx context.Context, verb string, q url.Values) error {
	q.Set("owner", m.owner)
	q.Set("host", m.self)
	return m.call(ctx, "POST", "/maintenance/"+verb+"?"+q.Encode(), &m.record)
}

// holdLease keeps runs on other front ends out. It ignores errors, because the next save notices a lost lease.
func (m *maintenance) holdLease(ctx context.Context) (release func()) {
	const every = admin.MaintenanceLease / 6
	renew := func(ctx context.Context, query string) {
		ctx, cancel := context.WithTimeout(ctx, every)
		defer cancel()
		_ = m.api.Call(ctx, "POST", "/maintenance/renew?owner="+m.owner+query, &struct{}{})
	}
	ctx, stop := context.WithCancel(ctx)
	var renewing sync.WaitGroup
	renewing.Go(func() {
		for clock.Sleep(ctx, clock.System, every) {
			renew(ctx, "")
		}
	})
	return func() {
		stop()
		renewing.Wait()
		renew(context.WithoutCancel(ctx), "&release=true")
	}
}

// call outlasts a takeover, which follows the reboot of a host with the database.
func (m *maintenance) call(ctx context.Context, method, path string, out any) error {
	return retry(ctx, serviceTime, func(ctx context.Context) error { return m.api.Call(ctx, method, path, out) })
}

// wait retries until the operator's timeout, and shows what it is waiting for.
func (m *maintenance) wait(ctx context.Context, j *job, try func(context.Context) error) error {
	step, shown := cmp.Or(j.Step, "waiting"), ""
	err := retry(ctx, m.Timeout, func(ctx context.Context) error {
		err := try(ctx)
		if !isFinal(err) && ctx.Err() == nil && err.Error() != shown {
			shown = err.Error()
			j.step("%s: %s", step, strings.ReplaceAll(shown, "\n", "; "))
		}
		return err
	})
	if j.Step = step; !isFinal(err) && ctx.Err() == nil {
		j.Step += fmt.Sprintf(" (--timeout %s has passed)", m.Timeout)
	}
	return err
}

// retry returns the last result of try that the time limit did not cause.
func retry(ctx context.Context, limit time.Duration, try func(context.Context) error) (last error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	pauses := &backoff.ExponentialBackOff{InitialInterval: 50 * time.Millisecond, Multiplier: 2,
		MaxInterval: 3 * time.Second}
	backoff.Retry(ctx, func() (struct{}, error) { // its error is last, or that of ctx
		err := try(ctx)
		if isFinal(err) {
			last = err
			return struct{}{}, nil
		} else if last == nil || ctx.Err() == nil {
			last = err
		}
		return struct{}{}, err
	}, backoff.WithBackOff(pauses), backoff.WithMaxElapsedTime(0))
	return last
}

// isFinal reports whether a retry would have the same result.
func isFinal(err error) bool {
	if e, ok := errors.AsType[*admin.Error](err); ok {
		return slices.Contains([]string{cloud.NoSuchEntity, admin.SingleHost, "IncorrectState", "InvalidParameterValue"},
			e.Code)
	}
	return err == nil || errors.Is(err, admin.ErrNoRoute)
}

// problems returns nil if there are no findings.
func problems(lists ...[]admin.Finding) error {
	var all []error
	for _, f := range slices.Concat(lists...) {
		all = append(all, (*problem)(&f))
	}
	return errors.Join(all...)
}
