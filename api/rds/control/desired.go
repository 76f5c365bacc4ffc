package control

import (
	"encoding/hex"
	"net/netip"

	"eucad/api/rds/channel"
	"eucad/api/rds/engine"
	"eucad/api/rds/parameter"
	"eucad/store/module/rds"
)

// logShare is the part of a volume that may hold log for replicas and the archive, which then miss the rest.
const logShare = 4

// desired returns a server's state as the row now describes it.
func (p *pass) desired(s *rds.Server) channel.Desired {
	d, m, primary := &p.d, p.d.Member(s.Member), p.primary()
	out := channel.Desired{Version: d.Version, DatabaseID: d.ID, Epoch: d.Epoch, Role: channel.Stopped,
		Settings: engine.Settings{Server: s.ID}}
	if m == nil || !s.Stopping.IsZero() {
		return out
	}
	out.Port, out.CPUs, out.MemoryMiB, out.LogLimit = s.Port, s.Class.CPUs, s.Class.MemoryMiB, s.SizeGiB<<30/logShare
	out.Parameters = parameter.Resolve(d.Engine, d.Pack, m.Parameters, out.CPUs, out.MemoryMiB)
	out.MasterUser, out.Database = d.MasterUser, d.Name
	out.Secret = hex.EncodeToString(p.tx.DeriveKey("the replication of " + d.ID)[:16]) // MySQL takes 32 characters
	if s.ID != d.Primary {
		out.Role, out.Source = channel.Replica, netip.AddrPortFrom(primary.Peer, uint16(primary.Port))
		if s.ID == d.Standby {
			out.Acknowledge, out.CatchingUp, out.Partner, out.Term = true, d.Sync == rds.Async, primary.Peer, d.Term
		}
		return out
	}
	password, err := d.PendingPassword(p.tx.Rx)
	p.check(err)
	out.Role, out.Password, out.Archive = channel.Primary, password, d.RetentionDays > 0
	out.New = !d.Initialized && (d.Source == nil || p.source.Usable() && p.source.Disk == "")
	if d.Source != nil {
		out.Until = d.Source.Until
	}
	for _, other := range d.Servers {
		if other.ID != s.ID && !other.Retired {
			out.Replicas = append(out.Replicas, other.ID)
		}
	}
	if standby := d.Server(d.Standby); standby != nil {
		out.Partner, out.Term = standby.Peer, d.Term
	}
	if d.Sync != rds.Async {
		out.Standby = d.Standby
	}
	return out
}

func (p *pass) makeOrders() {
	p.orders = map[string]orders{}
	for n := range p.d.Servers {
		s := &p.d.Servers[n]
		if s.Retired || p.undecided && s.Stopping.IsZero() {
			continue
		}
		o := orders{desired: p.desired(s)}
		if m := p.d.Member(s.Member); m != nil {
			o.names = []string{p.d.Hostname(m)}
		}
		if p.d.Cluster != nil {
			o.names = append(o.names, p.d.WriterHostname(), p.d.ReaderHostname())
		}
		if s.ID == p.d.Primary {
			o.chain, o.base = p.d.Log.Chain, p.source
		}
		if p.d.Source != nil {
			o.source = *p.d.Source
		}
		p.orders[s.ID] = o
	}
}
