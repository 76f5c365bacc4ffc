package admin

import (
	"testing"

	"eucad/store/cloud"
)

func TestDrainEffect(t *testing.T) {
	running, xen := cloud.Instance{State: cloud.Running}, cloud.Instance{State: cloud.Running, Hypervisor: cloud.Xen}
	network, local := cloud.Volume{Pool: cloud.PoolNetwork}, cloud.Volume{}
	shared := cloud.Volume{Pool: cloud.PoolNetwork, MultiAttach: true}
	for _, tt := range []struct {
		name     string
		instance cloud.Instance
		volume   cloud.Volume
		how      cloud.Drain
		want     DrainEffect
	}{
		{"Xen", xen, network, cloud.DrainAll, Restarts},
		{"Xen, only live", xen, network, cloud.DrainLive, Stays},
		{"Multi-Attach", running, shared, cloud.DrainAll, Restarts},
		{"local disk", running, local, cloud.DrainRestart, Stays},
		{"stopped", cloud.Instance{State: cloud.Stopped}, network, cloud.DrainRestart, Released},
		{"stopped with a local disk", cloud.Instance{State: cloud.Stopped}, local, cloud.DrainStopped, Stays},
	} {
		if got, _ := drainEffect(&tt.instance, []cloud.Volume{tt.volume}, tt.how, false); got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}
