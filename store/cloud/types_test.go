package cloud

import (
	"reflect"
	"strings"
	"testing"

	"eucad/store/base/textfile"
)

func TestLoadTypes(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ name, text, fault string }{
		{
			"more and other ones",
			` [{"Name": "x1.tiny", "CPUs": 1, "MemoryMiB": 256}, {"name": "t3.micro", "cpus": 4, "MemoryMiB": 512, "Arch": "arm64"}]` +
				"\n",
			"",
		},
		{"none", `[]`, ""},
		{"no list", `{"types": []}`, "must be a list"},
		{"cut off", `[{"Name": "a.b",`, "ends too early"},
		{"two lists", `[] []`, "after the end"},
		{"twice", `[{"Name": "a.b", "CPUs": 1, "MemoryMiB": 256},
			{"Name": "a.b", "CPUs": 2, "MemoryMiB": 256}]`, "line 2: a.b is defined twice, first on line 1"},
		{"repeated key", `[{"Name": "a.b", "CPUs": 1, "MemoryMiB": 256, "CPUs": 2}]`, `"CPUs" appears twice`},
		{"unknown", `[{"Name": "a.b", "CPUs": 1, "MemoryMiB": 256, "DiskGiB": 9}]`, "DiskGiB"},
		{"name", `[{"Name": "Large", "CPUs": 1, "MemoryMiB": 256}]`, "family.size"},
		{"no CPUs", `[{"Name": "a.b", "MemoryMiB": 256}]`, "0 CPUs"},
		{"little memory", `[{"Name": "a.b", "CPUs": 1, "MemoryMiB": 1}]`, "1 MiB"},
		{"architecture", `[{"Name": "a.b", "CPUs": 1, "MemoryMiB": 256, "Arch": "vax"}]`, `"vax"`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			types, err := LoadTypes(textfile.File{Text: tt.text})
			if (err == nil) != (tt.fault == "") || err != nil && !strings.Contains(err.Error(), tt.fault) {
				t.Fatalf("%s: %v, want %q", tt.text, err, tt.fault)
			}
			if err != nil || tt.name == "none" {
				return
			}
			if got, ok := types.Get("x1.tiny"); !ok || got.CPUs != 1 || got.MemoryMiB != 256 || got.Arch != "x86_64" {
				t.Errorf("x1.tiny is %+v", got)
			}
			if got, _ := types.Get("t3.micro"); got.CPUs != 4 || got.MemoryMiB != 512 || got.Arch != "arm64" || !got.Burstable {
				t.Errorf("t3.micro is %+v", got)
			}
			if _, ok := types.Get("m1.small"); !ok {
				t.Error("EC2's own are gone")
			}
		})
	}
}

func TestBuiltinTypes(t *testing.T) {
	t.Parallel()
	own, err := LoadTypes(textfile.File{Text: `[{"Name": "m5d.4xlarge", "CPUs": 1, "MemoryMiB": 256}]`})
	if err != nil {
		t.Fatal(err)
	}
	if got, _ := own.Get("m5d.4xlarge"); got.DisksGiB != nil || got.AutoDisks {
		t.Errorf("a replaced type keeps EC2's disks: %+v", got)
	}
	types := NewTypes()
	for _, want := range []Type{
		{Name: "m1.small", CPUs: 1, MemoryMiB: 1740},
		{Name: "m5.large", CPUs: 2, MemoryMiB: 8192, Current: true},
		{Name: "m5d.4xlarge", CPUs: 16, MemoryMiB: 65536, Current: true, DisksGiB: []int64{300, 300}, AutoDisks: true},
		{Name: "x1e.xlarge", CPUs: 4, MemoryMiB: 124928, Current: true, DisksGiB: []int64{120}},
	} {
		want.Arch = "x86_64"
		if got, _ := types.Get(want.Name); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
	for _, name := range types.Names() {
		typ, ok := types.Get(name)
		s := ShareOf(name, typ.CPUs, typ.Devices.Model)
		if !ok || typ.CPUs < 1 || typ.MemoryMiB < 512 || len(typ.DisksGiB) > maxTypeDisks ||
			typ.AutoDisks && typ.AutoDiskGiB() == 0 || s.DiskOps.Best < s.DiskOps.Steady ||
			s.DiskBytes.Best < s.DiskBytes.Steady {
			t.Errorf("%s is %+v with %+v", name, typ, s)
		}
	}
}
