package trace

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// readCSV reads eucad's own format.
func readCSV(in *text, r *Reader) error {
	t, err := newTable(in)
	if err != nil {
		return err
	}
	unused, err := t.header(t.names(), []string{"arrival_seconds", "lifetime_seconds", "vcpus", "memory_mib"}, "id",
		"account", "market")
	if err != nil {
		return fmt.Errorf("%w; a trace in another format needs --format", err)
	}
	if len(unused) > 0 { // one may be a misspelt optional column
		r.note(0, fmt.Sprintf("ignored columns: %.200q", strings.Join(unused, ", ")))
	}
	return t.each(func() error {
		vm := VM{
			ID:        cmp.Or(t.cell("id"), "line-"+strconv.Itoa(t.Line)),
			Account:   t.cell("account"),
			Arrival:   t.time("arrival_seconds", t.cell("arrival_seconds")),
			Lifetime:  Forever,
			CPUs:      t.whole("vcpus", t.cell("vcpus"), 1, maxCPUs),
			MemoryMiB: t.whole("memory_mib", t.cell("memory_mib"), 1, maxMemoryMiB),
		}
		if s := t.cell("lifetime_seconds"); s != "" {
			vm.Lifetime = duration(t.number("lifetime_seconds", s, 0, maxSeconds))
		}
		switch strings.ToLower(t.cell("market")) {
		case "spot":
			vm.Spot = true
		case "on-demand", "":
		default:
			t.fail("market is %.40q; it must be on-demand or spot", t.cell("market"))
		}
		return r.add(vm, t.Line)
	})
}

// Write writes the VMs of a source in eucad's own format.
func Write(w io.Writer, vms Source) error {
	out := csv.NewWriter(w)
	row := []string{"id", "account", "arrival_seconds", "lifetime_seconds", "vcpus", "memory_mib", "market"}
	for {
		if err := out.Write(row); err != nil {
			return err
		}
		vm, err := vms.Next()
		if err == io.EOF {
			out.Flush()
			return out.Error()
		}
		if err != nil {
			return err
		}
		lifetime, market := "", "on-demand"
		if vm.Lifetime != Forever {
			lifetime = seconds(vm.Lifetime)
		}
		if vm.Spot {
			market = "spot"
		}
		row = append(row[:0], vm.ID, vm.Account, seconds(vm.Arrival), lifetime, strconv.Itoa(vm.CPUs),
			strconv.Itoa(vm.MemoryMiB), market)
	}
}
