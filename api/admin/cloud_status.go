package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/base/metric"
	cfn "eucad/store/module/cloudformation"
)

const (
	// statusTime leaves eucad status time to start and print within five seconds.
	statusTime = 3 * time.Second

	// pageTime is how long the console's overview waits for hosts, because it asks again by itself.
	pageTime = 500 * time.Millisecond

	statusItems = 8 // of each kind of work

	hostChecks = "the hosts' own checks"
)

var errNoAnswer = fmt.Errorf("no answer within %s", statusTime)

// A CloudStatus is what eucad status and the console's overview show.
type CloudStatus struct {
	At     time.Time `json:"at"`
	Health Severity  `json:"health"`

	Findings     []Finding `json:"findings"`               // warnings and failures, the worst first
	Gaps         []Gap     `json:"unknown"`                // what could not be learned
	HostsChecked time.Time `json:"hosts_checked,omitzero"` // when eucad doctor last ran on all hosts

	FrontEnds []FrontEnd       `json:"front_ends"`
	Nodes     map[string]int64 `json:"nodes"`     // by state; nil if unknown
	Instances map[string]int64 `json:"instances"` // likewise
	Capacity  []Capacity       `json:"capacity"`

	ServiceGuests map[string]int64 `json:"service_guests"` // by state; Instances leaves them out

	Backup *LastBackup        `json:"backup"`          // nil if unknown
	LogLag map[string]float64 `json:"log_lag_seconds"` // by place; nil without a continuous log
	Work   *Activity          `json:"work"`            // nil if unknown
}

// A Gap is a part of a CloudStatus that is missing.
type Gap struct {
	What string `json:"what"`
	Why  string `json:"why"`
}

// An Activity is what is under way. The lists have only the first few of each kind.
type Activity struct {
	Instances int `json:"instances"` // in transition
	Tasks     int `json:"tasks"`
	Stacks    int `json:"stacks"`

	OldestInstances []Instance `json:"oldest_instances"`
	FirstTasks      []Task     `json:"first_tasks"` // with the names of their accounts
}

// Summary returns a text such as "2 instances in transition, 1 task".
func (w *Activity) Summary() string {
	var parts []string
	for _, kind := range []struct {
		n           int
		noun, doing string
	}{{w.Instances, "instance", " in transition"}, {w.Tasks, "task", ""}, {w.Stacks, "stack", " in progress"}} {
		if kind.n > 0 {
			parts = append(parts, Plural(kind.n, kind.noun)+kind.doing)
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "none")
}

// LagText says how far a restore from the continuous log would go back.
func (c *CloudStatus) LagText() string {
	var parts []string
	for _, place := range slices.Sorted(maps.Keys(c.LogLag)) {
		parts = append(parts, fmt.Sprintf("%s %s behind", place, Roughly(time.Duration(c.LogLag[place])*time.Second)))
	}
	return cmp.Or(strings.Join(parts, ", "), "off")
}

// Judge sorts the findings, and sets Health.
func (c *CloudStatus) Judge() {
	sortFindings(c.Findings)
	c.Health = OK
	if len(c.Findings) > 0 {
		c.Health = c.Findings[0].Severity()
	}
	if len(c.Gaps) > 0 && c.Health != Critical {
		c.Health = Unknown
	}
}

// learn starts fn, and returns a function that waits for its result until ctx ends. fn itself may take longer,
// because a read from a failing disk cannot be interrupted.
func learn[T any](ctx context.Context, fn func(context.Context) (T, error)) func() (T, error) {
	var value T
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		value, err = fn(ctx)
	}()
	return func() (none T, _ error) {
		select {
		case <-done:
		case <-ctx.Done():
		}
		select {
		case <-done:
			if errors.Is(err, context.DeadlineExceeded) {
				return none, errNoAnswer
			}
			return value, err
		default:
			return none, errNoAnswer
		}
	}
}

// findings returns a CloudStatus with only the findings and their sources. It calls hosts while it reads the store.
func (s *Server) findings(ctx context.Context, hosts func() Checkup) (c CloudStatus) {
	stored, backup := learn(ctx, s.storeFindings), learn(ctx, s.LastBackup)
	checkup := hosts()
	c.Gaps = []Gap{}
	c.HostsChecked = checkup.Finished
	if age := time.Since(checkup.Finished); checkup.Finished.IsZero() {
		c.Gaps = append(c.Gaps, Gap{hostChecks, "the first round is still running"})
	} else if age > watchedLifetime+checkupLifetime {
		c.Gaps = append(c.Gaps, Gap{hostChecks, "the last round is " + Roughly(age) + " old, and a new one is running"})
	}
	found, err := stored()
	if err != nil {
		found = []Finding{storeFailure(err)}
		c.Gaps = append(c.Gaps, Gap{"lost nodes and stalled volumes", err.Error()})
	}
	if last, err := backup(); err != nil {
		c.Gaps = append(c.Gaps, Gap{"the last full backup", err.Error()})
	} else {
		c.Backup = &last
		found = append(found, backupFindings(last)...)
	}
	c.Findings = append([]Finding{}, distinct(s.memoryFindings(), found, s.troubleFindings(), checkedFindings(checkup))...)
	return c
}

// Findings returns what needs the operator now, and whether the list is complete. It waits for no host.
func (s *Server) Findings(ctx context.Context) (_ []Finding, complete bool) {
	ctx, cancel := context.WithTimeout(ctx, statusTime)
	defer cancel()
	c := s.findings(ctx, func() Checkup { return s.checkups.recent(ctx, 0) })
	c.Judge()
	return c.Findings, len(c.Gaps) == 0
}

// FindingGauges counts the findings, and reports whether the store answers.
func (s *Server) FindingGauges(ctx context.Context, set metric.Set) {
	found, _ := s.Findings(ctx)
	counts, up := map[Severity]float64{Warning: 0, Critical: 0}, 1.0
	for _, f := range found {
		counts[f.Severity()]++
	}
	if s.DB.DiskFull() || slices.ContainsFunc(found, func(f Finding) bool { return f.Key == keyStore }) {
		up = 0
	}
	for severity, n := range counts {
		set(metric.Findings, n, string(severity))
	}
	set(metric.DatabaseUp, up, StoreDatabase)
}

// cloudStatus answers GET /status within statusTime. With page=true it waits less long for hosts.
func (s *Server) cloudStatus(r *http.Request) (CloudStatus, error) {
	ctx, cancel := context.WithTimeout(r.Context(), statusTime)
	defer cancel()
	hostTime := statusTime
	if r.FormValue("page") == "true" {
		hostTime = pageTime
	}
	counts := learn(ctx, s.countsAndWork)
	c := s.findings(ctx, func() Checkup {
		hostCtx, cancel := context.WithTimeout(ctx, hostTime)
		defer cancel()
		measured := learn(hostCtx, func(ctx context.Context) (any, error) {
			s.Capacities.Refresh(ctx)
			return nil, nil
		})
		checkup := s.checkups.recent(hostCtx, hostTime)
		_, _ = measured() // each Capacity says whether it is missing
		return checkup
	})
	c.At, c.FrontEnds, c.Capacity = s.DB.Now(), s.FrontEnds.List(), s.Capacities.All()
	for _, one := range c.Capacity {
		if one.Unknown != "" {
			c.Gaps = append(c.Gaps, Gap{one.Label(), one.Unknown})
		}
	}
	for place, lag := range s.LogLags() {
		if c.LogLag == nil {
			c.LogLag = map[string]float64{}
		}
		c.LogLag[place] = lag.Seconds()
	}
	if counted, err := counts(); err != nil {
		c.Gaps = append(c.Gaps, Gap{"nodes, instances and work in progress", err.Error()})
	} else {
		c.Nodes, c.Instances, c.Work = counted.Nodes, counted.Instances, counted.Work
		c.ServiceGuests = counted.ServiceGuests
	}
	c.Judge()
	return c, nil
}

// countsAndWork returns a CloudStatus with only the counts and Work.
func (s *Server) countsAndWork(ctx context.Context) (c CloudStatus, _ error) {
	o, err := s.overview(ctx)
	if err != nil {
		return c, err
	}
	c.Nodes, c.Instances, c.ServiceGuests = map[string]int64{}, o.Instances, o.ServiceGuests
	for _, z := range o.Zones {
		for state, n := range z.Nodes {
			c.Nodes[state] += n
		}
	}
	w := &Activity{Instances: len(o.Waiting), OldestInstances: o.Waiting[:min(len(o.Waiting), statusItems)]}
	c.Work = w
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		tasks, err1 := s.tasks(ctx, rx)
		stacks, err2 := cfn.AllWork(ctx, rx)
		w.Tasks, w.Stacks, w.FirstTasks = len(tasks), len(stacks), tasks[:min(len(tasks), statusItems)]
		owners, err3 := namesOf(ctx, rx, w.FirstTasks, func(t *Task) string { return t.Account })
		for i := range w.FirstTasks {
			w.FirstTasks[i].Account = owners.of(w.FirstTasks[i].Account)
		}
		return errors.Join(err1, err2, err3)
	})
	return c, err
}
