package trace

import (
	"io"
	"maps"
	"slices"
	"time"
)

// readEucalyptus reads UCSB's traces of Eucalyptus clouds, whose lines are sorted by time:
//
//	START timestamp instance-id node-name core-count
//	STOP timestamp instance-id
func readEucalyptus(t *text, r *Reader) error {
	running := map[string]record{}
	var now time.Duration
	stoppedNow := map[string]int{} // lines of STOPs whose START may follow in the same second
	var unsorted error
	dropped := false
	dropStops := func() {
		dropped = dropped || len(stoppedNow) > 0
		for _, line := range slices.Sorted(maps.Values(stoppedNow)) {
			r.note(line, "skipped STOP lines without a START")
		}
		clear(stoppedNow)
	}
	for {
		f, err := t.words("#")
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}
		starts := f[0] == "START" && len(f) == 5
		if !starts && (f[0] != "STOP" || len(f) != 3) {
			return t.Errorf(`expected "START time instance node cores" or "STOP time instance", separated by spaces`)
		}
		at, id := t.time("the time", f[1]), f[2]
		if at < now && unsorted == nil {
			unsorted = t.Errorf("the time goes backwards, and some STOP lines precede their START; " +
				"sort the file by time, for example with sort -s -n -k2,2")
		}
		if at != now {
			dropStops()
			now = at
		}
		old, known := running[id]
		if known {
			old.Lifetime = t.until(old.Arrival, "the time", f[1])
			delete(running, id)
			err = r.add(old.VM, old.order)
		}
		switch {
		case starts:
			cpus := t.whole("the core count", f[4], 1, maxCPUs)
			vm := VM{ID: id, Arrival: at, CPUs: cpus, MemoryMiB: cpus * defaultMiBPerCPU}
			if known {
				r.note(t.Line, "instances that start again without a STOP end at their next START")
			}
			if stoppedNow[id] > 0 {
				delete(stoppedNow, id)
				err = r.add(vm, t.Line)
			} else {
				running[id] = record{vm, t.Line}
			}
		case !known:
			stoppedNow[id] = t.Line
		}
		if t.err != nil {
			return t.err
		}
		if err != nil {
			return err
		}
	}
	if dropStops(); dropped && unsorted != nil && len(running) > 0 { // their instances would run for ever
		return unsorted
	}
	for _, left := range slices.SortedFunc(maps.Values(running), compare) {
		r.note(left.order, "instances without a STOP run until the end")
		left.Lifetime = Forever
		if err := r.add(left.VM, left.order); err != nil {
			return err
		}
	}
	r.note(0, "this format has no memory sizes; VMs get 1 GiB per vCPU")
	return nil
}
