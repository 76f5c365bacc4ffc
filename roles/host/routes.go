package host

import (
	"encoding/json"
	"fmt"
	"log/slog"

	"eucad/roles/config"
	"eucad/roles/peer"
	"eucad/roles/plan"
)

// relayPrefix is where a head passes requests on to the leader.
const relayPrefix = "/frontend"

// anyFrontEnd matches whichever front end leads.
var anyFrontEnd = peer.Identity{Role: peer.FrontEnd}

// A target is where a host is expected.
type target struct {
	address string
	id      peer.Identity
}

// routes returns how the leader may be reached: at each front end, and for a node through each head of its zone. Both
// lists are saved, with the credentials and with the plan. A node prefers the kind of host that it joined, because
// its network may not lead to the other kind.
func (u *uplink) routes() (preferred, fallback []*peer.Client) {
	var direct, relayed []*peer.Client
	for _, f := range u.frontEnds() {
		direct = append(direct, u.shared(f.Address, anyFrontEnd))
	}
	me := u.creds.Identity()
	u.mu.Lock()
	hosts := u.hosts
	u.mu.Unlock()
	for _, name := range hosts.Heads(me.Zone) {
		switch c, err := u.headClient(name, hosts.Hosts[name]); {
		case err != nil || c == u.joined || me.Role != peer.Node:
		case c.Peer().Role == peer.FrontEnd:
			direct = append(direct, c)
		default:
			relayed = append(relayed, c.Under(relayPrefix))
		}
	}
	if u.joined.Peer().Role == peer.FrontEnd {
		return append(direct, u.joined), relayed
	}
	return append(relayed, u.joined.Under(relayPrefix)), direct
}

// frontEnds returns those of the last welcome. A cloud without a database lists none.
func (u *uplink) frontEnds() []plan.FrontEnd {
	var w plan.Welcome
	if err := json.Unmarshal(u.creds.Welcome().More, &w); err != nil {
		slog.Debug("cannot read the list of front ends", "err", err)
	}
	return w.FrontEnds
}

// headClient returns a client of a head of this host's zone, which the plan describes as h.
func (u *uplink) headClient(name string, h plan.Host) (*peer.Client, error) {
	id := peer.Identity{Role: peer.Cluster, Name: name, Zone: u.creds.Identity().Zone}
	server, _ := u.creds.Server()
	switch {
	case server == id:
		return u.joined, nil
	case server.Role == peer.FrontEnd && h.FrontEnd:
		return u.joined, nil
	case h.Addr == "":
		return nil, fmt.Errorf("the address of %s, a head of zone %s, is not known yet", name, id.Zone)
	case h.FrontEnd:
		id = peer.Identity{Role: peer.FrontEnd, Name: name}
	}
	return u.shared(h.Addr, id), nil
}

// shared returns a client that is kept with its connections. Gossip finds a named host that is not at the address.
func (u *uplink) shared(address string, id peer.Identity) *peer.Client {
	u.mu.Lock()
	defer u.mu.Unlock()
	to := target{address, id}
	switch {
	case u.clients[to] != nil:
	case id.Name == "":
		u.clients[to] = peer.NewClient(peer.ClientOptions{Address: address, Peer: id, Credentials: u.creds,
			Version: config.Version})
	default:
		u.clients[to] = u.client(address, id)
	}
	return u.clients[to]
}
