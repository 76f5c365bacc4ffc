package rds

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// unknownTerms exceeds the number of terms that lost records can have begun.
const unknownTerms = 1 << 20

// A later is what the newest readable store knows. Volumes never go back, so the restored rows follow it wherever they
// describe what is on a volume.
type later struct {
	*store.Restoration
	databases map[string]Database
}

// followVolumes keeps restored rows from starting a former primary, or an older engine than the data has had.
func followVolumes(ctx context.Context, r *store.Restoration) error {
	l := later{Restoration: r}
	l.databases, _ = store.ReadReplacedRows(Databases, r.Newest) // the restore reports damage
	if err := l.keepPromotions(ctx); err != nil {
		return err
	}
	all, err := Databases.All(ctx, r)
	var managed []string
	for _, d := range all {
		n := l.databases[d.ID]
		if n.Initialized && !n.Deleting && n.Server(n.Primary) != nil && !d.Deleting {
			err = cmp.Or(err, l.follow(ctx, &d, &n))
		}
		if d.Sync == InSync && r.Records != store.CurrentRecords && !(n.Initialized && r.Last) {
			d.Sync, d.Doubted, d.Term = Syncing, true, d.Term+unknownTerms
		}
		delete(l.databases, d.ID)
		if d.Secret != nil && r.Records == store.RewoundRecords {
			managed = append(managed, d.ARN())
		}
		d.FailOver = ""
		err = cmp.Or(err, d.Save(ctx, r.Tx))
	}
	var newer []string
	for _, n := range l.databases {
		if primary := n.Server(n.Primary); primary != nil && !n.Deleting {
			newer = append(newer, n.ARN()+" ("+primary.Volume+")")
		}
	}
	r.NoteList("These databases are newer than the restored records; remove their guests, and adopt their volumes "+
		"(eucad orphan list)", newer)
	r.NoteList("The secrets of these databases may have an earlier master password than their engines, until their "+
		"owners rotate it", managed)
	return err
}

// keepPromotions repeats those of read replicas, which have had commits of their own since.
func (l later) keepPromotions(ctx context.Context) error {
	all, err := Databases.All(ctx, l)
	for _, d := range all {
		for _, id := range slices.Sorted(maps.Keys(l.databases)) {
			if err == nil && id != d.ID && len(d.ServersOf(id)) > 0 && d.Member(id) != nil {
				_, err = d.Promote(ctx, l.Tx, id)
			}
		}
	}
	return err
}

// follow gives d the primary and the software that n, its later state, has.
func (l later) follow(ctx context.Context, d, n *Database) error {
	primary := *n.Server(n.Primary)
	if ok, err := l.keepVolume(ctx, d, &primary); !ok {
		return err
	}
	if own := d.Server(primary.ID); own == nil {
		d.Servers = append(d.Servers, primary)
	} else if own.Volume != primary.Volume {
		*own = primary
	}
	if s := d.Server(primary.ID); d.Member(s.Member) == nil && d.Writer() != nil {
		s.Member = d.Writer().ID
	}
	if d.Primary != "" && d.Primary != primary.ID {
		l.Notef("%s has failed over since, and keeps its newer primary, whose volume is %s.", d.ARN(), primary.Volume)
	}
	for at := range d.Servers {
		s := &d.Servers[at]
		s.Retired = n.Server(s.ID) == nil || n.Server(s.ID).Retired
	}
	d.Standby, d.Sync, d.Term = n.Standby, n.Sync, max(d.Term, n.Term)
	if d.Server(d.Standby) == nil {
		d.Standby, d.Sync = "", Async
	}
	d.Primary, d.Epoch, d.Version = primary.ID, max(d.Epoch, n.Epoch), max(d.Version, n.Version)
	d.Initialized, d.Source, d.Password, d.FailingOver = true, nil, n.Password, n.FailingOver
	if d.Running == n.Running {
		return nil
	}
	d.Running = n.Running
	l.Notef("%s has run %s since, and never starts on an older pack %s: check eucad pack list.", d.ARN(), n.Running,
		d.Pack)
	return l.keepPacks(ctx, d)
}

// keepVolume reports whether the restored records have a server's volume, which it adds if necessary. The controller
// gives an added one a new guest.
func (l later) keepVolume(ctx context.Context, d *Database, s *Server) (bool, error) {
	if _, known, err := ec2.Volumes.Find(ctx, l, s.Volume); known || err != nil {
		return known, err
	}
	volumes, _ := store.ReadReplacedRows(ec2.Volumes, l.Newest)
	v := volumes[s.Volume]
	companion, _, err1 := store.Accounts.Find(ctx, l, v.AccountID)
	epoch, err2 := l.Epoch(ctx)
	if err := cmp.Or(err1, err2); err != nil || companion.Tenant != d.AccountID {
		return false, err
	}
	v.Free()
	v.LastEpoch, v.Move = max(v.LastEpoch, epoch), nil
	l.Notef("%s cannot start while a guest that the records lack has its volume open. Run: eucad orphan remove %s",
		d.ARN(), s.Guest)
	s.Serving, s.Address, s.Public, s.Peer = false, netip.Addr{}, netip.Addr{}, netip.Addr{}
	return true, ec2.Volumes.Put(ctx, l.Tx, v)
}

func (l later) keepPacks(ctx context.Context, d *Database) (err error) {
	guests, _ := store.ReadReplacedRows(ec2.Instances, l.Newest)
	for _, s := range d.Servers {
		i, known, findErr := ec2.Instances.Find(ctx, l, s.Guest)
		if n := guests[s.Guest]; known && n.Service != nil {
			i.KernelHash, i.RamdiskHash, i.Service = n.KernelHash, n.RamdiskHash, n.Service
			findErr = ec2.Instances.Put(ctx, l.Tx, i)
		}
		err = cmp.Or(err, findErr)
	}
	return err
}

// failLostSnapshots follows EC2's rule for their disks.
func failLostSnapshots(ctx context.Context, r *store.Restoration) error {
	var lost []string
	all, err := Snapshots.All(ctx, r)
	for _, s := range all {
		disk, _, findErr := ec2.Snapshots.Find(ctx, r, s.Disk)
		if err = cmp.Or(err, findErr); s.Usable() && disk.State == cloud.SnapshotError {
			s.Failure, lost = disk.Why, append(lost, s.ARN+" ("+s.Disk+")")
			err = cmp.Or(err, Snapshots.Put(ctx, r.Tx, s))
		}
	}
	r.NoteList("MISSING: these snapshots of databases have lost their data", lost)
	return err
}

// nameVolumes explains the IDs in EC2's notes.
func nameVolumes(ctx context.Context, r *store.Restoration) error {
	var names []string
	all, err := Databases.All(ctx, r)
	for _, d := range all {
		for _, s := range d.Servers {
			if s.Volume != "" && !s.Retired {
				names = append(names, s.Volume+" of "+d.ARN())
			}
		}
	}
	r.NoteList("These volumes belong to databases", names)
	return err
}
