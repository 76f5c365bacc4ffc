package cloud

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"eucad/store/base/textfile"
)

func TestParseNodeDevices(t *testing.T) {
	for in, want := range map[string]string{
		"":                                "[] <nil>",
		"A100=3B:00.0, nic=0001:05:1f.7,": "[{a100 0000:3b:00.0  } {nic 0001:05:1f.7  }] <nil>",
		"3b:00.0":                         "is not MODEL=ADDRESS",
		"a=10de:20b0":                     "is not a PCI address",
		"a=../0000:3b:00.0":               "is not a PCI address",
		"a|b=3b:00.0":                     "the device model",
		"a=3b:00.0,b=0000:3b:00.0":        "listed twice",
	} {
		if got := fmt.Sprint(ParseNodeDevices(in)); !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", in, got, want)
		}
	}
}

func FuzzParseNodeDevices(f *testing.F) {
	f.Add("a100=3b:00.0,nic=0001:05:1f.7")
	f.Fuzz(func(t *testing.T, in string) {
		all, err := ParseNodeDevices(in)
		if err != nil {
			return
		}
		var entries []string
		for _, d := range all {
			entries = append(entries, d.Model+"="+d.Address)
		}
		if again, err := ParseNodeDevices(strings.Join(entries, ",")); err != nil || !slices.Equal(again, all) {
			t.Errorf("%q gives %v, and then %v, %v", in, all, again, err)
		}
	})
}

func TestInvalidDevicesOfTypes(t *testing.T) {
	for fields, want := range map[string]string{
		`"Devices": {"Model": "a"}`:                                   "Count from 1 to 16, not 0",
		`"Devices": {"Model": "a", "Count": 17}`:                      "not 17",
		`"Devices": {"Count": 1}`:                                     "the device model",
		`"GPU": {"Name": "T4"}`:                                       "Devices needs",
		`"Devices": {"Model": "a", "Count": 1}, "GPU": {"Name": "a"}`: "GPU needs",
		`"Devices": {"Model": "a", "Count": 1}, "Hypervisor": "xen"`:  "Xen guests",
	} {
		_, err := LoadTypes(textfile.File{Text: `[{"Name": "g.a", "CPUs": 1, "MemoryMiB": 512, ` + fields + `}]`})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", fields, err, want)
		}
	}
}

func TestDevicesPreventMemoryOvercommit(t *testing.T) {
	n := Node{Devices: []NodeDevice{{Model: "a"}}}
	if n.SetHost(Capacity{CPUs: 1, MemoryMiB: 100}, Overcommit{CPU: 4, Memory: 2}); n.CPUs != 4 || n.MemoryMiB != 100 {
		t.Errorf("%d vCPUs and %d MiB, want 4 and 100", n.CPUs, n.MemoryMiB)
	}
}
