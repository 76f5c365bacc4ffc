package linux_test

import (
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"eucad/net/fabric"
	"eucad/net/linux"
)

// A bond with fail_over_mac=active changes its MAC without losing its carrier.
func TestPublicInterfaceChangesItsMAC(t *testing.T) {
	h := site(t, 1, 1)[0]
	world := &guest{t: t, ns: mustNS(t, "world")}
	world.sh("sysctl -qw net.ipv4.neigh.eth0.delay_first_probe_time=3600") // it must not find out by itself
	r := vpc("vpc-1", port(1, 10))
	r.Ports[0].Public = ip("203.0.113.130")
	h.apply(r)
	h.boot(r.Ports[0]).serve(80)
	world.reaches("203.0.113.130:80", "203.0.113.9")
	h.sh("ip link set eth1 address 02:00:00:00:77:77")
	eventually(t, "the neighbour learns the new MAC", func() bool {
		return strings.Contains(world.sh("ip neigh show 203.0.113.130"), "02:00:00:00:77:77")
	})
}

// openInfiniBand creates ib0, a tun device with IPoIB's link type.
func (h *host) openInfiniBand() (f *os.File) {
	err := h.ns.Do(func() error {
		fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		request, _ := unix.NewIfreq("ib0")
		request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
		if err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err == nil {
			err = unix.IoctlSetInt(fd, unix.TUNSETLINK, unix.ARPHRD_INFINIBAND)
		}
		f = os.NewFile(uintptr(fd), "ib0")
		h.t.Cleanup(func() { f.Close() })
		return err
	})
	if err != nil {
		h.t.Fatal(err)
	}
	return f
}

// IPoIB has these MTUs in datagram and in connected mode.
func TestNonEthernetLink(t *testing.T) {
	for _, mtu := range []int{2044, 65520} {
		t.Run(fmt.Sprint(mtu), func(t *testing.T) {
			hosts := site(t, 2, 0)
			near, far := hosts[0].openInfiniBand(), hosts[1].openInfiniBand()
			go relay(near, far)
			go relay(far, near)
			var problem atomic.Value
			routers := spread(hosts, []fabric.Port{full(10)}, []fabric.Port{full(11)})
			for i, h := range hosts {
				h.sh(fmt.Sprintf("ip link del eth0; ip addr add %s/24 dev ib0; ip link set ib0 mtu %d up", h.addr, mtu))
				h.reopen(func(o *linux.Options) {
					o.SiteProblems = func(all map[string]error) { problem.Store(fmt.Sprint(all["lab"])) }
				})
				h.apply(routers[i])
			}
			hosts[1].boot(full(11)).echo()
			if err := hosts[0].boot(full(10)).pull("10.0.0.11:80", 1<<20); err != nil {
				t.Errorf("between hosts: %v", err)
			}

			onInfiniBand := labSite
			onInfiniBand.Interface = "ib0"
			hosts[0].configure(fabric.Config{Sites: []fabric.Site{onInfiniBand}})
			if got := fmt.Sprint(problem.Load()); !strings.Contains(got, "ib0 is InfiniBand") {
				t.Errorf("the problem of a site network is %s", got)
			}
		})
	}
}
