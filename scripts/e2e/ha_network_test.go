package e2e

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/mdlayher/arp"
	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
)

// An arpWatch asks the public network who has addresses.
type arpWatch struct {
	client *arp.Client
	hosts  map[string]string // names by MAC address
}

func newARPWatch(h *haLab) *arpWatch {
	h.t.Helper()
	client, err := fromOutside(h.lab, func() (*arp.Client, error) {
		device, err := net.InterfaceByName("pub")
		if err != nil {
			return nil, err
		}
		return arp.Dial(device)
	})
	if err != nil {
		h.t.Fatal(err)
	}
	w := &arpWatch{client: client, hosts: map[string]string{}}
	for _, name := range haHosts {
		link := h.host(name).ok("ip", "-o", "link", "show", "pub")
		w.hosts[regexp.MustCompile(`link/ether (\S+)`).FindStringSubmatch(link)[1]] = name
	}
	return w
}

// ask returns the hosts that answer for each address. A MAC address of no host stands for itself.
func (w *arpWatch) ask(addresses ...netip.Addr) (map[netip.Addr][]string, error) {
	const proxyDelay = time.Second // Linux answers for another address after up to 0.8 s
	if err := w.client.SetDeadline(time.Now().Add(proxyDelay)); err != nil {
		return nil, err
	}
	for _, a := range addresses {
		if err := w.client.Request(a); err != nil {
			return nil, err
		}
	}
	answers := map[netip.Addr][]string{}
	for {
		p, _, err := w.client.Read()
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return answers, nil
		} else if err != nil {
			return nil, err
		}
		name := p.SenderHardwareAddr.String()
		if host, ok := w.hosts[name]; ok {
			name = host
		}
		// Announcements count too: they redirect traffic as answers do.
		if slices.Contains(addresses, p.SenderIP) && !slices.Contains(answers[p.SenderIP], name) {
			answers[p.SenderIP] = append(answers[p.SenderIP], name)
		}
	}
}

// watchAddresses fails the test whenever two hosts answer for a guest's public address, and pings the guests.
// It returns the outages of each, and a function that ends the watch.
func (h *haLab) watchAddresses() (outages map[*haGuest]*gapMeter, stop func()) {
	t := h.t
	t.Helper()
	watch := newARPWatch(h)
	pings, err := fromOutside(h.lab, func() (*icmp.PacketConn, error) { return icmp.ListenPacket("ip4:icmp", "0.0.0.0") })
	if err != nil {
		t.Fatal(err)
	}
	outages = map[*haGuest]*gapMeter{}
	meters := map[string]*gapMeter{}
	var addresses []netip.Addr
	for _, g := range h.guests {
		outages[g] = &gapMeter{}
		meters[g.public], addresses = outages[g], append(addresses, g.address)
	}

	ctx, cancel := context.WithCancel(t.Context())
	var senders, reader sync.WaitGroup
	senders.Go(func() {
		repeat(ctx, 0, func(context.Context, int) {
			answers, err := watch.ask(addresses...)
			if err != nil {
				t.Errorf("ARP: %v", err)
				cancel()
			}
			for address, hosts := range answers {
				if len(hosts) > 1 {
					t.Errorf("%s: %q answer for %s", time.Now().UTC().Format(time.TimeOnly), hosts, address)
				}
			}
		})
	})
	senders.Go(func() {
		repeat(ctx, 250*time.Millisecond, func(_ context.Context, n int) {
			echo, _ := (&icmp.Message{Type: ipv4.ICMPTypeEcho, Body: &icmp.Echo{ID: 1, Seq: n}}).Marshal(nil)
			for _, a := range addresses {
				pings.WriteTo(echo, &net.IPAddr{IP: a.AsSlice()}) // an error shows as an outage
			}
		})
	})
	reader.Go(func() {
		for packet := make([]byte, 1500); ; {
			n, from, err := pings.ReadFrom(packet)
			if err != nil {
				return
			}
			if m := meters[from.String()]; m != nil && n > 0 && ipv4.ICMPType(packet[0]) == ipv4.ICMPTypeEchoReply {
				if gap := m.success(); gap > 3*time.Second {
					t.Logf("%s %s answers after %s", time.Now().UTC().Format(time.TimeOnly), from, gap.Round(time.Second))
				}
			}
		}
	})
	stop = sync.OnceFunc(func() {
		cancel()
		senders.Wait()
		watch.client.Close()
		pings.Close()
		reader.Wait()
	})
	t.Cleanup(stop)
	for g, m := range outages {
		m.gap(h, g.id+" answers pings")
	}
	return outages, stop
}
