package numa

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/fstest"

	"eucad/hyper/numa/numatest"
	"eucad/store/base/cpulist"
)

func node(cpus string, mib int) numatest.Node { return numatest.Node{CPUs: cpus, MemoryMiB: mib} }

// The CPUs and sizes are those of real servers, from published output of numactl --hardware. That does not show
// threads, for which Linux's usual numbering is assumed.
var servers = map[string]fstest.MapFS{
	"interleaved": numatest.Sysfs(16, node("0,2,4,6,8,10,12,14,16,18,20,22,24,26,28,30", 31374),
		node("1,3,5,7,9,11,13,15,17,19,21,23,25,27,29,31", 32231)),
	"four nodes": numatest.Sysfs(32, node("0-7,32-39", 65468), node("8-15,40-47", 65536), node("16-23,48-55", 65536),
		node("24-31,56-63", 65536)),
	"one empty socket": numatest.Sysfs(0, node("0-5", 32742), node("6-11", 0)),
	"two DIMMs": numatest.Sysfs(16, node("0,1,16,17", 7951), node("2,3,18,19", 0), node("4,5,20,21", 0),
		node("6,7,22,23", 0), node("8,9,24,25", 15354), node("10,11,26,27", 0), node("12,13,28,29", 0),
		node("14,15,30,31", 0)),
}

func read(t *testing.T, files fstest.MapFS, o Options) *Host {
	t.Helper()
	h, err := Sysfs{files}.Host(o)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

func TestAllocate(t *testing.T) {
	guest := func(cpus, gib int, near ...int) Guest {
		return Guest{CPUs: cpus, Threads: 1, MemoryMiB: gib << 10, Dedicated: cpus, Near: near}
	}
	dedicated := Options{Dedicated: true}
	for _, tt := range []struct {
		name, server string
		options      Options
		guests       []Guest
		want         string // of the last: its cells as node/GiB, its CPUs, and its pins
	}{
		{"the emptiest", "four nodes", Options{}, []Guest{guest(8, 8), guest(2, 8), guest(2, 32), guest(4, 8), guest(2, 8)},
			"1/8 on 8-15,40-47 []"},
		{"its GPU's", "four nodes", Options{}, []Guest{guest(8, 32, 2), guest(2, 8, 2)}, "2/8 on 16-23,48-55 []"},
		{"its GPU's is full", "four nodes", Options{}, []Guest{guest(8, 60, 2), guest(2, 8, 2)}, "0/8 on 0-7,32-39 []"},
		{"many CPUs", "four nodes", Options{}, []Guest{guest(48, 100)}, "0/34 1/33 2/33 on 0-23,32-55 []"},
		{"much memory", "four nodes", Options{}, []Guest{guest(16, 128)}, "1/64 2/64 on 8-23,40-55 []"},
		{"indivisible", "interleaved", Options{}, []Guest{guest(17, 8)}, "-1/8 on 0-31 []"},
		{"off", "four nodes", Options{Off: true}, []Guest{guest(48, 100)}, "-1/100 on 0-63 []"},
		{"nodes without memory", "two DIMMs", Options{}, []Guest{guest(2, 4)}, "-1/4 on 0-31 []"},
		{"one node is offered", "four nodes", Options{CPUs: cpulist.List{8, 9}}, []Guest{guest(2, 4)}, "1/4 on 8-9 []"},
		{"whole cores", "interleaved", dedicated, []Guest{guest(4, 8)}, "0/8 on 2,4,18,20 [2 18 4 20]"},
		{"threads turned off", "interleaved", dedicated, []Guest{{CPUs: 2, Threads: 1, MemoryMiB: 1024, Dedicated: 4}},
			"0/1 on 2,4,18,20 [2 4]"},
		{"a split core", "interleaved", Options{Dedicated: true, CPUs: cpulist.List{0, 2, 4, 20}}, []Guest{guest(2, 1)},
			"0/1 on 4,20 [4 20]"},
		{"burstable", "one empty socket", dedicated, []Guest{guest(4, 8), {CPUs: 2, Threads: 1, MemoryMiB: 1024}},
			"-1/1 on 0,5-11 []"},
	} {
		h := read(t, servers[tt.server], tt.options)
		var all []Allocation
		for _, g := range tt.guests {
			a, err := h.Allocate(g, h.Split(g), all)
			if all = append(all, a); err != nil {
				t.Fatal(tt.name, err)
			}
		}
		last, got := all[len(all)-1], ""
		for _, c := range last.Cells {
			got += fmt.Sprintf("%d/%d ", c.Node, c.MemoryMiB>>10)
		}
		if got += fmt.Sprint("on ", h.Affinity(last, all).Emulator, last.Pins); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestSysfs(t *testing.T) {
	files := maps.Clone(servers["four nodes"])
	for path, text := range map[string]string{
		"fs/cgroup/machine.slice/cpuset.cpus.effective": "0-15", "devices/system/cpu/isolated": "15",
		"devices/system/node/node0/hugepages/hugepages-1048576kB/nr_hugepages": "10",
		"devices/system/node/node1/hugepages/hugepages-1048576kB/nr_hugepages": "20",
		"bus/pci/devices/a/numa_node":                                          "1", "bus/pci/devices/b/numa_node": "-1",
	} {
		files[path] = &fstest.MapFile{Data: []byte(text + "\n")}
	}
	for page, want := range map[int]int{0: 44 << 10, 1024: 20 << 10} {
		if h := read(t, files, Options{PageMiB: page}); h.cpus().String() != "0-14" || h.Nodes[1].MemoryMiB != want {
			t.Errorf("with pages of %d MiB: %+v", page, h)
		}
	}
	if got := (Sysfs{files}).NodesOf([]string{"a", "b", "missing"}); !slices.Equal(got, []int{1}) {
		t.Errorf("the devices are on the nodes %v, want 1", got)
	}
}

// The operator lists the CPUs of isolcpus, or has them dedicated.
func TestIsolatedCPUs(t *testing.T) {
	files := numatest.Sysfs(0, node("0-7", 8192))
	files["devices/system/cpu/isolated"] = &fstest.MapFile{Data: []byte("2-7\n")}
	if got := cpulist.List(read(t, files, Options{Dedicated: true}).Dedicable()); got.String() != "1-7" {
		t.Errorf("the CPUs %s can be dedicated, want 1-7", got)
	}
	h := read(t, files, Options{CPUs: cpulist.List{2, 3, 4, 5, 6, 7}})
	var all []Allocation
	for i, cpus := range []int{2, 1, 2, 1, 2} {
		if i == 4 {
			all = all[1:]
		}
		a, err := h.Allocate(Guest{CPUs: cpus, Threads: 1, MemoryMiB: 64}, []int{64}, all)
		if all = append(all, a); err != nil {
			t.Fatal(err)
		}
	}
	var used cpulist.List
	for _, a := range all {
		used = append(used, slices.Concat(h.Affinity(a, all).VCPUs...)...)
	}
	if slices.Sort(used); !slices.Equal(used, h.Isolated) {
		t.Errorf("six vCPUs run on the CPUs %v, want one on each of %v", used, h.Isolated)
	}
}

// Guests come and go in random order, with the cells of any host, and are admitted by sums alone, as by the front end.
// Each must get its cores, however fragmented the host is.
func TestAdmittedGuestsGetTheirCores(t *testing.T) {
	var hosts []*Host
	for _, name := range slices.Sorted(maps.Keys(servers)) {
		hosts = append(hosts, read(t, servers[name], Options{Dedicated: true}))
	}
	for seed := range uint64(40) {
		r, h := rand.New(rand.NewPCG(seed, 0)), hosts[int(seed)%len(hosts)]
		var all []Allocation
		var sizes []int
		free := len(h.Dedicable())
		for range 100 {
			size := 2 + 2*r.IntN(1+r.IntN(len(h.Dedicable())/2))
			g := Guest{Threads: 1 + r.IntN(2), MemoryMiB: 512 << r.IntN(9), Dedicated: size * min(r.IntN(4), 1)}
			g.CPUs = g.Threads * (1 + r.IntN(size/g.Threads))
			for size > free {
				at := r.IntN(len(all))
				free += sizes[at]
				all, sizes = slices.Delete(all, at, at+1), slices.Delete(sizes, at, at+1)
			}
			cells := hosts[r.IntN(len(hosts))].Split(g)
			a, err := h.Allocate(g, cells, all)
			if err != nil || g.CheckCells(cells) != nil || len(a.Cells) != len(cells) || len(a.Owned) != g.Dedicated ||
				len(h.Affinity(a, all).VCPUs) != g.CPUs {
				t.Fatalf("seed %d: %+v with the cells %v got %+v, %v", seed, g, cells, a, err)
			}
			all, sizes, free = append(all, a), append(sizes, size), free-size
			if why := violation(h, all); why != "" {
				t.Fatalf("seed %d: %s in %+v", seed, why, all)
			}
		}
		left := len(h.Dedicable()) - len(owned(all))
		if _, err := h.Allocate(Guest{CPUs: 1, Threads: 1, Dedicated: left + 1}, []int{1}, all); err != ErrNoCores {
			t.Errorf("seed %d: more than the %d free CPUs: %v", seed, left, err)
		}
	}
}

func violation(h *Host, all []Allocation) string {
	owner := map[int]int{}
	for n, a := range all {
		for _, cpu := range a.Owned {
			owner[cpu] = n + 1
		}
	}
	for _, n := range h.Nodes {
		for _, core := range n.Cores {
			if owner[core[0]] != owner[core[len(core)-1]] || owner[0] != 0 {
				return "a core is split, or the host's is taken"
			}
		}
	}
	for n, a := range all {
		f := h.Affinity(a, all)
		cpus := slices.Compact(slices.Sorted(slices.Values(slices.Concat(f.VCPUs...))))
		if len(cpus) < len(f.VCPUs) {
			return "a guest has fewer CPUs than vCPUs"
		}
		for _, cpu := range append(cpus, f.Emulator...) {
			if owner[cpu] != (n+1)*min(len(a.Owned), 1) {
				return "a guest runs on a CPU that is not its own"
			}
		}
	}
	return ""
}

// Whatever one file of /sys holds, a guest has somewhere to run.
func FuzzSysfs(f *testing.F) {
	f.Add(uint(0), "0-3")
	f.Add(uint(34), "Node 0 MemTotal: -1 kB")
	paths := slices.Sorted(maps.Keys(servers["interleaved"]))
	f.Fuzz(func(t *testing.T, at uint, text string) {
		files := maps.Clone(servers["interleaved"])
		files[paths[at%uint(len(paths))]] = &fstest.MapFile{Data: []byte(text)}
		h, err := Sysfs{files}.Host(Options{})
		if err != nil {
			return
		}
		g := Guest{CPUs: 20, Threads: 2, MemoryMiB: 4096}
		if a, err := h.Allocate(g, h.Split(g), nil); err != nil || len(h.Affinity(a, nil).Emulator) == 0 {
			t.Errorf("%+v, %v", a, err)
		}
	})
}
