package place

import (
	"fmt"
	"slices"
	"testing"

	"eucad/store/cloud"
)

// withDevices gives a node devices of one model, at the addresses "0", "1" and so on.
func withDevices(c Candidate, model string, count int, claims ...Claim) Candidate {
	for n := range count {
		c.Node.Devices = append(c.Node.Devices, cloud.NodeDevice{Model: model, Address: fmt.Sprint(n)})
	}
	c.SetClaims(claims)
	return c
}

func TestDeviceRoom(t *testing.T) {
	one := cloud.Devices{Model: "t4", Count: 1}
	for _, tt := range []struct {
		name           string
		claims         []Claim
		onDemand, spot int
	}{
		{"empty", nil, 3, 3},
		{"assigned", []Claim{{Devices: one, Address: "0"}}, 2, 2},
		{"awaited", []Claim{{Devices: one}}, 2, 2},
		{"withdrawn while in use", []Claim{{Devices: one, Address: "9"}}, 3, 3},
		{"renamed while in use", []Claim{{Devices: cloud.Devices{Model: "old", Count: 1}, Address: "0"}}, 2, 2},
		{"Spot", []Claim{{Devices: one, Address: "0", Spot: true}}, 3, 2},
		{"reserved", []Claim{{Devices: one, Reserved: true}}, 2, 3},
	} {
		f := Fleet{withDevices(node("a", 8000, 0, 0), "t4", 3, tt.claims...), withDevices(node("b", 8000, 0, 0), "a10", 3),
			node("c", 8000, 0, 0)}
		typ := cloud.Type{CPUs: 1, MemoryMiB: 1, Devices: one}
		free, _ := f.Room("a", typ)
		got := []int{free, f.SlotsLeft(Need{CPUs: 1, MemoryMiB: 1, Devices: one}), f.SpotRoom("a", typ)}
		if want := []int{tt.onDemand, tt.onDemand, tt.spot}; !slices.Equal(got, want) {
			t.Errorf("%s: room for on-demand instances, slots and Spot instances is %v, want %v", tt.name, got, want)
		}
	}
}
