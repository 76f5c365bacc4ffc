package cloud

import (
	"maps"
	"slices"
	"testing"

	"eucad/store/base/textfile"
)

func TestEveryGPUModelHasIDs(t *testing.T) {
	models := map[string]bool{}
	for _, typ := range NewTypes().All() {
		if typ.Devices.Builtin() {
			models[typ.Devices.Name()] = true
			entry := typeEntry{Name: typ.Name, Devices: typ.Devices.Among(nil), GPU: typ.GPU}
			if err := entry.checkDevices(); err != nil {
				t.Error(err)
			}
		}
	}
	got, want := slices.Compact(slices.Sorted(maps.Values(gpuModels))), slices.Sorted(maps.Keys(models))
	if !slices.Equal(got, want) {
		t.Errorf("the models with IDs are %v, want %v", got, want)
	}
}

func TestDevicesAmong(t *testing.T) {
	const t4, a100 = "10de:1eb8", "10de:20b0"
	tesla := NodeDevice{Model: "tesla", ID: t4}
	for name, tt := range map[string]struct {
		cards []NodeDevice
		want  string
	}{
		"by ID":              {[]NodeDevice{{Model: "large", ID: a100}, tesla}, "tesla"},
		"the name first":     {[]NodeDevice{tesla, {Model: "t4"}}, "t4"},
		"one is missing":     {[]NodeDevice{{Model: "tesla", Problem: "is missing"}, tesla}, "tesla"},
		"mixed cards":        {[]NodeDevice{tesla, {Model: "tesla", ID: a100}}, "t4"},
		"a virtual function": {[]NodeDevice{tesla, {Model: "tesla"}}, "t4"},
	} {
		if got := (Devices{builtinPrefix + "t4", 2}).Among(tt.cards); got != (Devices{tt.want, 2}) {
			t.Errorf("%s: %v, want 2 of %s", name, got, tt.want)
		}
	}
}

func TestOwnTypeWithTheNameOfAGPUType(t *testing.T) {
	const name = "g4dn.xlarge"
	types, err := LoadTypes(textfile.File{
		Text: `[{"Name": "g4dn.xlarge", "CPUs": 4, "MemoryMiB": 16384, "Devices": {"Model": "t4", "Count": 1}}]`})
	if err != nil {
		t.Fatal(err)
	}
	own, _ := types.Get(name)
	builtin, _ := NewTypes().Get(name)
	if share := ShareOf(name, 4, own.Devices.Model); share != ShareOf("own.type", 4, "") || own.DisksGiB != nil {
		t.Errorf("it has EC2's limits or disks: %+v, %+v", share, own)
	}
	if got := ShareOf(name, 4, builtin.Devices.Model).Network; got != 5000*mbit {
		t.Errorf("the built-in type gets %d bytes a second, want 5 Gbit/s", got)
	}
}
