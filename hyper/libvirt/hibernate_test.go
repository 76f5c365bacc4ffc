package libvirt

import (
	"testing"

	"eucad/hyper"
	"eucad/hyper/hypertest"
	"eucad/hyper/libvirt/libvirttest"
)

func TestShutdownAfterInterruptedHibernation(t *testing.T) {
	t.Parallel()
	dm := libvirttest.NewPrivate(t)
	d, m := open(t, dm), machine(dm.Dir)
	boot(t, d, &m, hypertest.NewGuest(t))
	if err := d.monitor(t.Context(), domainOf(t, d, m), "stop", nil, nil); err != nil { // as a killed Hibernate leaves it
		t.Fatal(err)
	}
	m.Power = hyper.Off
	if err := d.Apply(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	hypertest.AwaitConsole(t, d, m.ID, "power button pressed", 1)
}
