package admin

import (
	"context"
	"net/http"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// Downtime says what stands against taking a node's host down.
type Downtime struct {
	Down    []Finding // its own roles that are out of service
	Outages []Finding // what stops with it, because the cloud has no second one
	Quorum  []Finding // other heads and front ends that have to return first
	Duties  []Finding // what a drain has yet to move away, besides guests
}

// downtime answers GET /nodes/{name}/downtime.
func (s *Server) downtime(r *http.Request) (d Downtime, err error) {
	ctx, name := r.Context(), r.PathValue("name")
	var zone cloud.Cluster
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		n, ok, err := ec2.Nodes.Find(ctx, rx, name)
		if err != nil {
			return err
		}
		if !ok {
			return noNode(name)
		}
		if n.Drain == "" {
			d.Duties = append(d.Duties, Finding{What: "it was uncordoned meanwhile"})
		}
		if zone, _, err = ec2.Clusters.Find(ctx, rx, n.Zone); err != nil {
			return err
		}
		pools, err := ec2.PoolsOf(ctx, rx, n.Zone)
		if err != nil {
			return err
		}
		volumes, err := ec2.VolumesServedIn(ctx, rx, n.Zone)
		d.checkVolumes(name, zone.Pool(), pools, volumes)
		return err
	})
	if err != nil {
		return d, err
	}
	if !s.answers(ctx, name) {
		d.Down = append(d.Down, Finding{What: "its node does not answer", Fix: lookAt(name)})
	}
	d.checkHeads(name, zone, func(head string) bool { return s.answers(ctx, head) })
	d.checkFrontEnds(name, s.FrontEnds.List())
	return d, nil
}

func lookAt(host string) string {
	return "check that " + host + " is up, and run eucad doctor and journalctl -u eucad there"
}

// answers calls a node, because the store learns of its loss only later. For a head without a node it trusts gossip.
func (s *Server) answers(ctx context.Context, host string) bool {
	ctx, cancel := context.WithTimeout(ctx, hostTime)
	defer cancel()
	var n cloud.Node
	var isNode bool
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		n, isNode, err = ec2.Nodes.Find(ctx, rx, host)
		return err
	})
	if err != nil || n.Lost || n.Fence.On {
		return false
	}
	if !isNode {
		return s.Hosts != nil && slices.ContainsFunc(s.Hosts.Members(), func(m Member) bool { return m.Name == host })
	}
	_, err = s.Load(ctx, host)
	return err == nil
}

func (d *Downtime) checkHeads(name string, zone cloud.Cluster, answers func(string) bool) {
	if _, ok := zone.FindHead(name); !ok {
		return
	}
	if len(zone.Heads) == 1 {
		d.Outages = append(d.Outages, Finding{What: "it is the only head of " + zone.Zone + ", whose guests would pause"})
		return
	}
	for _, h := range zone.Heads {
		if h.Name != name && (h.Growth != zone.Growth || !answers(h.Name)) {
			d.Quorum = append(d.Quorum, Finding{What: "the head " + h.Name + " is out of service, so " + zone.Zone +
				" cannot spare another", Fix: lookAt(h.Name) + "; if it is lost for good: eucad node remove " + h.Name})
		}
	}
	if zone.Head == name || zone.Leaving {
		d.Duties = append(d.Duties, Finding{What: "the gateway has not moved to another head",
			Fix: "uncordon another head of " + zone.Zone + " if all are drained, and run eucad doctor"})
	}
}

func (d *Downtime) checkFrontEnds(name string, all []FrontEnd) {
	at := slices.IndexFunc(all, func(f FrontEnd) bool { return f.Name == name })
	if at < 0 {
		return
	}
	works := func(f FrontEnd) bool { return f.Leader || f.CanTakeOver() }
	if !works(all[at]) {
		d.Down = append(d.Down, Finding{What: "eucad frontend list shows it as " + all[at].State(), Fix: lookAt(name)})
	}
	switch {
	case len(all) == 1:
		d.Outages = append(d.Outages, Finding{What: "it is the only front end, so the API would be down"})
	case !slices.ContainsFunc(all, func(f FrontEnd) bool { return f.Name != name && works(f) }):
		d.Quorum = append(d.Quorum, Finding{What: "no other front end can lead",
			Fix: "eucad frontend list shows what is wrong with the standbys"})
	}
}

func (d *Downtime) checkVolumes(name string, servers cloud.VolumePool, pools ec2.PoolSet, volumes []cloud.Volume) {
	served := func(v cloud.Volume) bool { return servers.ServerOf(&v) == name }
	confined := func(v cloud.Volume) bool { return served(v) && len(servers.Servers) == 1 || pools.ConfinedTo(name, &v) }
	if at := slices.IndexFunc(volumes, confined); at >= 0 { // the other volumes of its instance stay with it
		d.Outages = append(d.Outages, Finding{
			What: "no other host can serve volumes such as " + volumes[at].ID + ", whose I/O would wait"})
	} else if at := slices.IndexFunc(volumes, served); at >= 0 {
		d.Duties = append(d.Duties, Finding{What: "it still serves " + volumes[at].ID,
			Fix: "wait for that volume's snapshots and moves, and run eucad doctor"})
	}
}
