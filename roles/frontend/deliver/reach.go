package deliver

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"time"

	"eucad/net/fabric"
	"eucad/net/outbound"
	"eucad/roles/plan"
	"eucad/store"
)

// addrsSetting holds the addresses that hosts have reported, so that the next front end guards them from its start.
const addrsSetting = "host-addresses"

// Reach returns the cloud's own addresses, for a guard on connections that the front end makes for tenants.
func (s *Sender) Reach() (outbound.Reach, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dns.reach == nil || s.dns.savedAddrs == nil {
		return outbound.Reach{}, errors.New("the addresses of the cloud's hosts are not known yet")
	}
	r := *s.dns.reach
	r.Hosts = slices.Clip(r.Hosts)
	for _, addrs := range s.hostAddrs() {
		r.Hosts = append(r.Hosts, addrs...)
	}
	return r, nil
}

// setReach runs under s.mu.
func (s *Sender) setReach(hosts *plan.Hosts, public []netip.Prefix) {
	s.dns.reach = &outbound.Reach{Hosts: hosts.Addrs(), Internal: []netip.Prefix{fabric.Transit, plan.MeshPrefix},
		Public: public}
	s.addrs.Wake()
}

// hostAddrs returns what each host has last reported to any front end. s.mu is held.
func (s *Sender) hostAddrs() map[string][]netip.Addr {
	all := map[string][]netip.Addr{}
	for name := range s.dns.hosts {
		if addrs := s.dns.reports[name].Addrs; len(addrs) > 0 {
			all[name] = addrs
		} else if addrs := s.dns.savedAddrs[name]; len(addrs) > 0 {
			all[name] = addrs
		}
	}
	return all
}

// saveAddrs keeps addrsSetting current. It has its own loop, so that plans never wait for the writer.
func (s *Sender) saveAddrs(ctx context.Context) (whenWoken time.Time, _ error) {
	saved := map[string][]netip.Addr{}
	err := s.db.Read(ctx, func(rx store.Rx) error {
		text, err := rx.Setting(ctx, addrsSetting)
		_ = json.Unmarshal([]byte(text), &saved) // if it is absent or damaged, the hosts' reports replace it
		return err
	})
	if err != nil {
		return whenWoken, err
	}
	s.mu.Lock()
	s.dns.savedAddrs = saved
	current := s.hostAddrs()
	s.mu.Unlock()
	if len(current) == 0 || maps.EqualFunc(current, saved, slices.Equal) {
		return whenWoken, nil
	}
	text, err := json.Marshal(current)
	if err != nil {
		return whenWoken, err
	}
	return whenWoken, s.db.Write(ctx, func(tx store.Tx) error { return tx.PutSetting(ctx, addrsSetting, string(text)) })
}
