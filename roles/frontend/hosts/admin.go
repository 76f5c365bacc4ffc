package hosts

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"eucad/api/admin"
	"eucad/net/fabric"
	"eucad/roles/frontend/pools"
	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/roles/support"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Admin returns what takes in other hosts, nil for nothing.
func (hs *Hosts) Admin() admin.Hosts {
	if hs.Peers == nil {
		return nil
	}
	return hs.Peers
}

// CreateToken returns a token by which one host may join; see admin.Hosts.
func (p *Peers) CreateToken(ctx context.Context, role, zone, name string, life time.Duration) (string, error) {
	if peer.Role(role) == peer.FrontEnd {
		if err := p.checkFrontEndsCanJoin(); err != nil {
			return "", err
		}
	}
	if peer.Role(role) == peer.Cluster {
		if err := p.Zones.CheckTakeover(ctx, zone); err != nil {
			return "", err
		}
	}
	if name != "" {
		id := peer.Identity{Role: peer.Role(role), Name: name, Zone: zone}.String()
		if err := p.DB.Write(ctx, func(tx store.Tx) error { return ec2.AdmitHost(ctx, tx, id) }); err != nil {
			return "", err
		}
		if err := p.readDenied(ctx); err != nil {
			return "", err
		}
	}
	t, err := p.Authority.CreateToken(ctx, peer.Role(role), zone, life)
	return t.String(), err
}

// RevokeToken takes a token back; see admin.Hosts.
func (p *Peers) RevokeToken(ctx context.Context, id string) error {
	return p.Authority.Tokens.Revoke(ctx, id, time.Now())
}

// Members returns the hosts that gossip sees; see admin.Hosts.
func (p *Peers) Members() []admin.Member {
	var out []admin.Member
	for _, m := range p.pools.Members() {
		out = append(out, admin.Member{Role: string(m.Role), Name: m.Name, Zone: m.Zone, Address: m.Addr, Version: m.Version})
	}
	return out
}

// Terms returns what a host must know to join; see admin.Hosts.
func (p *Peers) Terms() admin.Terms {
	c := p.Config
	return admin.Terms{FrontEnd: p.Name, Version: p.Version, Address: c.PeerListen, CA: p.creds.CA(),
		Mesh: c.Mesh, Reserved: []netip.Prefix{plan.MeshPrefix, fabric.Transit}, PublicRange: c.PublicRange,
		Shared: p.Term != nil, FormerCAs: p.creds.FormerCAs()}
}

// Doctor asks another host what is wrong with it; see admin.Hosts.
func (p *Peers) Doctor(ctx context.Context, h admin.Host) (found []admin.Finding, err error) {
	c, err := p.Node(ctx, h.Name)
	if err == nil {
		err = c.Call(ctx, "GET", plan.DoctorPath, nil, &found)
	}
	return found, err
}

// RemoveHost lets a host out of the cloud; see admin.Hosts. A host may be a node,
// a head of its zone, both, or have joined and said nothing yet; all of it goes
// at once. Its certificate is good until it runs out, so its identities are denied.
func (p *Peers) RemoveHost(ctx context.Context, name string) error {
	if name == p.Name && p.Term != nil {
		return cloud.Faultf("IncorrectState", "%s is the leading front end: run eucad frontend handover first.", name)
	}
	var gone []string
	err := p.DB.Write(ctx, func(tx store.Tx) error {
		if n, ok, err := ec2.Nodes.Find(ctx, tx, name); err != nil {
			return err
		} else if ok {
			if err := checkNoBalancers(ctx, tx.Rx, &n); err != nil {
				return err
			}
			gone = append(gone, peer.Identity{Role: peer.Node, Name: name, Zone: n.Zone}.String())
			if err := ec2.Nodes.Delete(ctx, tx, cloud.Node{Name: name}); err != nil {
				return err
			}
		}
		if err := pools.RemoveVolumeServer(ctx, tx, name); err != nil {
			return err
		}
		clusters, err := ec2.Clusters.All(ctx, tx)
		if err != nil {
			return err
		}
		for _, k := range clusters {
			if _, ok := k.FindHead(name); ok {
				gone = append(gone, peer.Identity{Role: peer.Cluster, Name: name, Zone: k.Zone}.String())
				if err := p.removeHead(ctx, tx, k, name); err != nil {
					return err
				}
			}
		}
		joined, err := ec2.HostsNamed(ctx, tx.Rx, name) // it may have said nothing yet
		if err != nil {
			return err
		}
		for _, id := range joined {
			if !slices.Contains(gone, id) {
				gone = append(gone, id)
			}
		}
		if len(gone) == 0 {
			return cloud.Faultf(cloud.NoSuchEntity, "There is no host %s; see eucad node list and eucad members.", name)
		}
		for _, id := range gone {
			if err := ec2.FreeHost(ctx, tx, id); err != nil {
				return err
			}
		}
		if _, err := ec2.RevokeReusableTokens(ctx, tx, func(t cloud.JoinToken) bool { return t.Node == name }); err != nil {
			return err
		}
		return ec2.DenyHosts(ctx, tx, gone...)
	})
	if err != nil {
		return err
	}
	p.DB.Troubles().Clear(hostOf(name))
	if err := p.readDenied(ctx); err != nil {
		return err
	}
	return p.newKeys(ctx) // it knows the old ones
}

// readDenied has those who were removed shut out, here and by all other hosts.
func (p *Peers) readDenied(ctx context.Context) error {
	defer p.changed.broadcast()
	return p.loadDenied(ctx)
}

// loadDenied is readDenied for this host alone.
func (p *Peers) loadDenied(ctx context.Context) error {
	p.denyMu.Lock()
	defer p.denyMu.Unlock()
	return p.DB.Read(ctx, func(rx store.Rx) error {
		denied, err := ec2.DeniedHosts(ctx, rx)
		if err == nil {
			p.deny.Set(denied)
		}
		return err
	})
}

// Report returns a host's parts of a support bundle; see admin.Hosts.
func (p *Peers) Report(ctx context.Context, name string) (parts json.RawMessage, err error) {
	ctx, cancel := context.WithTimeout(ctx, support.HostTime)
	defer cancel()
	if name == p.Name { // the command runs on a standby
		own, err := support.Fetch(ctx, p.Config.Dir)
		if err != nil {
			return nil, err
		}
		return json.Marshal(own)
	}
	c, err := p.Node(ctx, name)
	if err == nil {
		err = c.Call(ctx, http.MethodGet, support.Path, nil, &parts)
	}
	if refusal, ok := errors.AsType[*peer.Error](err); ok && refusal.Status == http.StatusNotFound {
		return nil, cloud.Faultf("UnsupportedOperation",
			"its eucad is too old for reports; copy this eucad to it, and run eucad report --local there")
	}
	if err != nil {
		return nil, cloud.Faultf("Unavailable", "%s; run eucad report --local there", err)
	}
	return parts, nil
}
