package libvirt

import (
	"fmt"
	"slices"
	"testing"

	"eucad/hyper"
	"eucad/hyper/hypertest"
	"eucad/hyper/libvirt/libvirttest"
	"eucad/scripts/tier"
)

// A guest that starts with one disk gets as many disks and interfaces as the API allows.
func TestHotPlugToTheLimit(t *testing.T) {
	t.Parallel()
	disks, nics := 24, 2
	if tier.Full() {
		disks, nics = 40, 15 // of the largest types
	}
	dm := libvirttest.NewPrivate(t)
	d, m, pool := open(t, dm), machine(dm.Dir), newPool(t, dm)
	var allDisks []hyper.Disk
	for n := range disks + 1 {
		allDisks = append(allDisks, pool.disk(n))
	}
	var allNICs []hyper.NIC
	for n := range nics {
		allNICs = append(allNICs, hyper.NIC{Tap: fmt.Sprintf("tap%d", n), MAC: fmt.Sprintf("02:00:00:00:00:%02x", n+1)})
		dm.Tap(t, allNICs[n].Tap)
	}
	m.MaxDevices, m.Disks, m.NICs = disks+nics, allDisks[:1], allNICs[:2]
	boot(t, d, &m, watchingGuest(t, dm))

	// The port that an interface leaves comes before the root disk's, and no volume gets it.
	m.NICs = allNICs[:1]
	applyDetaching(t, d, m)
	m.Disks = allDisks[:2]
	applyDetaching(t, d, m)
	have, err := d.disks(t.Context(), domainOf(t, d, m))
	if err != nil {
		t.Fatal(err)
	}
	if root, second := *have[allDisks[0].ID].Address.PCI.Bus, *have[allDisks[1].ID].Address.PCI.Bus; second < root {
		t.Errorf("a volume is on bus %d, before the root disk on bus %d", second, root)
	}

	m.Disks, m.NICs = allDisks[:disks], allNICs
	if err := d.Apply(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	hypertest.AwaitConsole(t, d, m.ID, fmt.Sprintf("sees %d disks, %d GiB, %d interfaces.", disks, disks, nics), 1)

	// With every port in use, a disk takes the place of one that is detached at the same time.
	m.Disks = slices.Concat(allDisks[:disks-1], []hyper.Disk{pool.grow(allDisks[disks], 2)})
	applyDetaching(t, d, m)
	hypertest.AwaitConsole(t, d, m.ID, fmt.Sprintf("sees %d disks, %d GiB, %d interfaces.", disks, disks+1, nics), 1)
}
