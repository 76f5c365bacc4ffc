package trace

import (
	"cmp"
	"io"
	"maps"
	"math"
	"slices"
	"strings"
)

const swfFields = 18

// The status of a line that describes a part of a job's execution is from swfContinued to swfLastFailed.
const swfContinued, swfLastFailed = 2, 4

const swfCancelled = 5

// A job is a line of the Standard Workload Format. Unknown values are -1.
type job struct {
	id, user, waited          string
	submitted, ran, perCPUKiB float64
	cpus, status, line        int
}

// readSWF reads version 2.2 of the Standard Workload Format. Each job becomes one VM.
func readSWF(t *text, r *Reader) error {
	return eachJob(t, r, func(_, _ string) {}, func(j job) error { return j.addTo(r) })
}

// eachJob passes each header comment to header, and each job to add.
func eachJob(t *text, r *Reader, header func(name, value string), add func(job) error) error {
	// With the header "Preemption: Yes" a split job has only the lines of its parts. With "Double" it also has a summary.
	onlyParts := false
	t.onComment = func(line string) {
		name, value, _ := strings.Cut(line, ":")
		name = strings.Trim(name, "; \t")
		header(name, value)
		if strings.EqualFold(name, "Preemption") {
			onlyParts = strings.EqualFold(strings.TrimSpace(value), "Yes")
		}
	}
	continued := map[string]job{}
	for isFirst := true; ; isFirst = false {
		fields, err := t.words(";")
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}
		if isFirst && len(fields) >= swfFields && !strings.ContainsAny(strings.Join(fields, ""), "0123456789") {
			r.note(0, "skipped the line of column names; fields are read in the format's standard order")
			continue
		}
		j, err := readJob(t, fields)
		if err != nil {
			return err
		}
		if len(fields) > swfFields {
			r.note(t.Line, "jobs with ignored fields after the 18th")
		}
		if first, ok := continued[j.id]; ok {
			delete(continued, j.id)
			first.ran, first.status = max(first.ran, 0)+max(j.ran, 0), j.status
			j = first
		}
		switch {
		case !onlyParts && j.status >= swfContinued && j.status <= swfLastFailed:
			r.note(t.Line, "skipped partial executions, which their job's summary line includes")
		case j.status == swfContinued:
			r.note(t.Line, "partial executions that are joined with the rest of their job")
			continued[j.id] = j
		default:
			if err := add(j); err != nil {
				return err
			}
		}
	}
	byLine := func(a, b job) int { return cmp.Compare(a.line, b.line) }
	for _, j := range slices.SortedFunc(maps.Values(continued), byLine) {
		if err := add(j); err != nil {
			return err
		}
	}
	return nil
}

func readJob(t *text, f []string) (job, error) {
	if len(f) < swfFields {
		return job{}, t.Errorf("has %d fields; a job has %d, separated by spaces or tabs", len(f), swfFields)
	}
	var (
		submitted = t.number("field 2 (submit time)", f[1], -1, maxSeconds)
		ran       = t.number("field 4 (run time)", f[3], -1, maxSeconds)
		cpus      = t.whole("field 5 (allocated processors)", f[4], -1, maxCPUs)
		usedKiB   = t.number("field 7 (used memory)", f[6], -1, maxMemoryMiB)
		askedCPUs = t.whole("field 8 (requested processors)", f[7], -1, maxCPUs)
		perCPUKiB = t.number("field 10 (requested memory)", f[9], -1, maxMemoryMiB)
		status    = t.whole("field 11 (status)", f[10], -1, math.MaxInt32)
	)
	if cpus <= 0 {
		cpus = askedCPUs
	}
	if perCPUKiB <= 0 {
		perCPUKiB = usedKiB
	}
	return job{f[0], f[11], f[2], submitted, ran, perCPUKiB, cpus, status, t.Line}, t.err
}

func (j job) addTo(r *Reader) error {
	switch {
	case j.submitted < 0 || j.ran < 0 || j.cpus <= 0:
		r.note(j.line, "skipped jobs without a submit time, run time or processor count")
		return nil
	case j.perCPUKiB <= 0:
		r.note(j.line, "jobs without a memory size get 1 GiB per vCPU")
		j.perCPUKiB = defaultMiBPerCPU * 1024
	}
	vm := VM{ID: j.id, Arrival: duration(j.submitted), Lifetime: duration(min(j.ran, maxSeconds)), CPUs: j.cpus,
		MemoryMiB: int(min(max(1, math.Ceil(j.perCPUKiB*float64(j.cpus)/1024)), maxMemoryMiB))}
	if j.user != "-1" {
		vm.Account = j.user
	}
	return r.add(vm, j.line)
}
