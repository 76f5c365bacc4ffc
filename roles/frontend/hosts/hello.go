package hosts

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"

	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// hello takes what a host says of itself. One that says what it may not is as it
// was before, and named: what it says is told to all others.
func (p *Peers) hello(ctx context.Context, in plan.Hello) (out struct{}, err error) {
	id := peer.Caller(ctx)
	p.Rescuer.Renew(id.Name) // it is there, whatever it says
	if err = p.learn(ctx, id, in); err == nil {
		err = p.Pools.AddVolumeServer(ctx, id.Zone, id.Name, in.Cluster != nil, in.Volumes)
	}
	if code := peer.ErrorCode(err); err == nil || code != "" {
		p.DB.Troubles().Note(hostOf(id.Name), err, "fix this on the host, or remove it: eucad node remove "+id.Name)
	}
	if err != nil {
		return out, err
	}
	return p.lease(ctx, struct{}{})
}

// nodeUnchanged reports whether the row of a node would stay as it was, except for Seen, which the Rescuer keeps
// current. Each node says hello every minute, and a commit wakes every loop that follows nodes.
func nodeUnchanged(n, was cloud.Node) bool {
	n.Seen, n.Aliases = was.Seen, was.Aliases // the store sets the aliases
	is, err := json.Marshal(n)
	stored, _ := json.Marshal(was)
	return err == nil && bytes.Equal(is, stored)
}

// hostOf names a host among what is wrong.
func hostOf(name string) string { return "host " + name }

// learn checks what the host id says of itself, and keeps it.
func (p *Peers) learn(ctx context.Context, id peer.Identity, in plan.Hello) error {
	if err := in.Check(); err != nil {
		return peer.Conflictf("%s sent an invalid registration: %s", id.Name, err)
	}
	if in.Cluster != nil && id.Role != peer.Cluster {
		return peer.Errorf(http.StatusForbidden, peer.WrongRole,
			"%s is not the head of a zone: its certificate is for the role %s", id.Name, id.Role)
	}
	if in.Net.Key != "" {
		at, err := p.meshAddr(ctx, id, in.Net.Tunnel)
		if err != nil {
			return err
		}
		if at != in.Net.Tunnel {
			return peer.Conflictf("the WireGuard mesh address of %s is %s, not %s: restart eucad on that host", id.Name, at,
				in.Net.Tunnel)
		}
	}
	if p.Zones.IsAlias(id.Zone) { // only a zone with a head of its own can have nodes
		if in.Cluster == nil {
			return peer.Conflictf(
				"the zone %s is an alias of %s: join %s with a token for %[2]s, or first join a head to %[1]s",
				id.Zone, p.Zones.ClusterOf(id.Zone), id.Name)
		}
		if err := p.learnHead(ctx, id, in); err != nil {
			return err
		}
	}
	if in.Node != nil {
		n := cloud.Node{Name: id.Name, Zone: id.Zone, Arch: in.Node.Arch, Kind: in.Node.Kind,
			Version: in.Version, Net: in.Net, MachineTypes: in.Node.MachineTypes, Lending: in.Node.Lending,
			Features: in.Node.Features}
		n.Devices, n.Units = in.Node.Devices, in.Node.Units
		n.CPU = cloud.NodeCPU{Setting: in.Node.CPUModel, Reported: &in.Node.CPU}
		n.SetHost(in.Node.Host, p.Config.NodeOvercommit(in.Node.MemoryLimited))
		if err := p.AddRemoteNode(ctx, n); err != nil {
			return err
		}
	}
	if in.Cluster == nil {
		return nil
	}
	return p.learnHead(ctx, id, in)
}

func (p *Peers) learnHead(ctx context.Context, id peer.Identity, in plan.Hello) error {
	p.learnAddress(ctx)
	return p.AddCluster(ctx, cloud.Cluster{Zone: id.Zone, Regime: string(in.Cluster.Regime),
		PublicRange: in.Cluster.PublicRange,
		Heads:       []cloud.Head{{Name: id.Name, Net: in.Net, Version: in.Version}}})
}

// A reach says who reaches a host: those of its zone, and if it is their head those
// of other zones, too. Zones may have the same private addresses.
type reach struct {
	zone string
	head bool
}

// checkOthers says why the host name can't be reached as n says: another host is.
// A host may be a node and a head, which are reached alike.
func checkOthers(ctx context.Context, tx store.Tx, name string, at reach, n cloud.Net) error {
	check := func(other string, by reach, o cloud.Net) error {
		switch {
		case other == name || other == "":
		case n.Key != "" && n.Key == o.Key:
			return peer.Conflictf("%s has the same WireGuard key as %s, probably from a cloned disk: remove the file "+
				"mesh.key from its state directory and restart eucad there", name, other)
		case n.Tunnel.IsValid() && n.Tunnel == o.Tunnel && (at.zone == by.zone || at.head && by.head):
			return peer.Conflictf("%s has the same tunnel address %s as %s: give it a unique address", name, n.Tunnel, other)
		}
		return nil
	}
	nodes, err := ec2.Nodes.All(ctx, tx)
	if err != nil {
		return err
	}
	clusters, err := ec2.Clusters.All(ctx, tx)
	if err != nil {
		return err
	}
	for _, o := range nodes {
		if err := check(o.Name, reach{zone: o.Zone}, o.Net); err != nil {
			return err
		}
	}
	for _, o := range clusters {
		for _, h := range o.Heads {
			if err := check(h.Name, reach{o.Zone, true}, h.Net); err != nil {
				return err
			}
		}
	}
	return nil
}

// A host's address in the mesh is kept under "mesh " and its identity.
const meshSetting = "mesh "

// meshAddr returns the address of a host in the mesh, which is its own for good,
// and gives it one if it has none. A host that says it has another one, has, if
// nobody else does: a store that was restored does not know all that it gave.
func (hs *Hosts) meshAddr(ctx context.Context, id peer.Identity, has netip.Addr) (at netip.Addr, err error) {
	key := meshSetting + id.String()
	known := func(rx store.Rx) (bool, error) {
		text, err := rx.Setting(ctx, key)
		if err == nil && text != "" {
			at, err = netip.ParseAddr(text)
		}
		return at.IsValid() && (!has.IsValid() || has == at), err
	}
	var ok bool
	err = hs.DB.Read(ctx, func(rx store.Rx) (err error) { // as a rule it has one
		ok, err = known(rx)
		return err
	})
	if err != nil || ok {
		return at, err
	}
	err = hs.DB.Write(ctx, func(tx store.Tx) error {
		if ok, err := known(tx.Rx); err != nil || ok {
			return err
		}
		if has.IsValid() && plan.MeshPrefix.Contains(has) && has != plan.MeshPrefix.Addr() {
			other, err := tx.SettingWith(ctx, meshSetting, has.String())
			if err != nil {
				return err
			}
			if other == "" {
				at = has
				return tx.PutSetting(ctx, key, at.String())
			}
		}
		if at.IsValid() {
			return nil
		}
		if at, err = sharedMeshAddr(ctx, tx, id); err != nil {
			return err
		}
		if at.IsValid() {
			return tx.PutSetting(ctx, key, at.String())
		}
		at, err = freeMeshAddr(ctx, tx)
		if err != nil {
			return fmt.Errorf("address of %s: %w", id, err)
		}
		return errors.Join(tx.PutSetting(ctx, "mesh-last", at.String()), tx.PutSetting(ctx, key, at.String()))
	})
	return at, err
}

// freeMeshAddr returns the next address of the mesh that no host has.
func freeMeshAddr(ctx context.Context, tx store.Tx) (netip.Addr, error) {
	at := plan.MeshPrefix.Addr()
	last, err := tx.Setting(ctx, "mesh-last")
	if err == nil && last != "" {
		at, err = netip.ParseAddr(last)
	}
	for err == nil {
		if at = at.Next(); !plan.MeshPrefix.Contains(at) {
			return at, fmt.Errorf("the mesh range %s has no free address", plan.MeshPrefix)
		}
		var other string
		if other, err = tx.SettingWith(ctx, meshSetting, at.String()); other == "" {
			break
		}
	}
	return at, err
}
