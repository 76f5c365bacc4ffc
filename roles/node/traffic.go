package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"time"

	"eucad/hyper"
	"eucad/net/balancer"
	"eucad/net/fabric"
	"eucad/roles/plan"
	"eucad/store/base/clock"
	"eucad/store/base/file"
)

// trafficEvery is between two looks at the network's counters. A host that loses power loses so much.
const trafficEvery = time.Minute

// A meter knows how much of the counters of taps was told. It is kept in a file before anything is, and
// the counters are the kernel's: a crash of eucad loses nothing, and has nothing count twice.
type meter struct {
	Told   plan.Traffic      // last, or to be
	Read   map[string]uint64 // by tap and kind, as far as that
	Missed map[string]uint64 // the same of those that the last readings lacked: the kernel may pass over one
	Guests map[string]string // instance by tap
}

// next returns the meter after these readings. guests are those that have had a tap since the last ones.
func (m meter) next(readings []fabric.Reading, guests map[string]string) meter {
	told := plan.Traffic{Number: m.Told.Number + 1, Life: m.Told.Life, Bytes: map[string]map[string]uint64{}}
	next := meter{told, map[string]uint64{}, maps.Clone(m.Read), map[string]string{}}
	was := map[string]uint64{}
	maps.Copy(was, m.Missed)
	maps.Copy(was, m.Read)
	for _, r := range readings {
		key, more := r.Tap+" "+r.Kind, r.Bytes
		delete(next.Missed, key)
		if more >= was[key] {
			more -= was[key]
		}
		id := cmp.Or(guests[r.Tap], m.Guests[r.Tap])
		switch {
		case r.Last:
			delete(was, key)
		case id != "": // else it is told once the plan is known
			was[key], next.Read[key], next.Guests[r.Tap] = r.Bytes, r.Bytes, id
		}
		if id == "" || more == 0 {
			continue
		}
		if told.Bytes[id] == nil {
			told.Bytes[id] = map[string]uint64{}
		}
		told.Bytes[id][r.Kind] += more
	}
	return next
}

// tellTraffic tells what guests send and receive, until ctx ends.
func (a *Agent) tellTraffic(ctx context.Context) error {
	path := filepath.Join(a.opt.Dir, "traffic.json")
	var m meter
	if b, err := os.ReadFile(path); err != nil || json.Unmarshal(b, &m) != nil {
		m = meter{Told: plan.Traffic{Life: rand.Text()}}
	}
	unkept, untold := false, len(m.Told.Bytes) > 0
	settle := func() error {
		if unkept {
			b, _ := json.Marshal(m) // of texts and numbers
			if err := file.Write(path, b); err != nil {
				return err
			}
		}
		if unkept = false; !untold {
			return nil
		}
		call, cancel := a.clock.WithTimeout(ctx, trafficEvery)
		defer cancel()
		err := a.opt.Traffic(call, m.Told)
		untold = err != nil
		return err
	}
	for again := true; again; again = clock.Sleep(ctx, a.clock, trafficEvery) {
		var readings []fabric.Reading
		err := settle()
		if err == nil {
			readings, err = a.opt.Network.Readings(ctx)
		}
		if err == nil {
			next := m.next(readings, a.tapsSince())
			untold = len(next.Told.Bytes) > 0
			m, unkept = next, untold || !maps.Equal(m.Read, next.Read)
			err = settle()
		}
		if err != nil {
			a.log.Debug("cannot report traffic; will retry", "err", err)
		}
	}
	return nil
}

// tapsSince returns the instances by their taps: those of the plan, and those that have left it since
// the last call.
func (a *Agent) tapsSince() map[string]string {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, m := range a.machines {
		a.noteTaps(m.want)
	}
	a.noteBalancerTaps(a.balancers.planned())
	taps := a.taps
	a.taps = nil
	return taps
}

// noteTaps notes whose the taps of a machine are. a.mu is held.
func (a *Agent) noteTaps(w plan.Machine) {
	if a.opt.Traffic == nil {
		return
	}
	if a.taps == nil {
		a.taps = map[string]string{}
	}
	for _, n := range w.NICs {
		a.taps[n.Tap] = w.ID
	}
}

// noteBalancerTaps has the traffic of load balancer nodes reported under their own IDs. a.mu is held.
func (a *Agent) noteBalancerTaps(nodes []balancer.Node) {
	for _, n := range nodes {
		a.noteTaps(plan.Machine{Machine: hyper.Machine{ID: n.ID, NICs: []hyper.NIC{{Tap: fabric.TapName(n.ID)}}}})
	}
}
