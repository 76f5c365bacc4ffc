package control

import (
	"cmp"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"eucad/api/serviceguest"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

const (
	// Much log makes a restore slow, so it causes a snapshot: a tenth of the volume, and at least minGrowth.
	minGrowth, growthRest = 1 << 30, 30 * time.Minute

	failureRest = time.Minute
)

// snapshot returns one of the database's, or nil.
func (p *pass) snapshot(arn string) *rds.Snapshot {
	if n := slices.IndexFunc(p.snapshots, func(s rds.Snapshot) bool { return s.ARN == arn }); n >= 0 {
		return &p.snapshots[n]
	}
	return nil
}

// followLog notes new pieces, and begins and ends chains.
func (p *pass) followLog() {
	log := &p.d.Log
	for n, chain := range log.Ended {
		if a := p.ended[chain.ID]; a.pieces > chain.Pieces {
			log.Ended[n].Pieces, log.Ended[n].Until = a.pieces, a.until.UTC()
			for _, piece := range a.unnoted {
				log.Bytes += piece.size
			}
		}
	}
	if p.log.chain == log.Chain && p.log.gap {
		p.event(p.d.ARN(), "backup", 0, "The archived log has a gap after %s. A new snapshot follows, and the times "+
			"between the two cannot be restored.", p.log.until.UTC().Format(time.RFC3339))
	}
	if p.noteLog(); p.d.RetentionDays == 0 || p.log.chain == log.Chain && p.log.gap {
		p.endChain()
	}
	if log.Chain == "" && p.d.RetentionDays > 0 && p.primary() != nil && !p.d.Deleting {
		log.Chain = strings.ToLower(rand.Text()[:12])
	}
}

func (p *pass) noteLog() {
	log := &p.d.Log
	if p.log.chain != log.Chain || log.Chain == "" {
		return
	}
	for _, piece := range p.log.unnoted {
		if piece.number >= log.Pieces {
			log.Bytes, log.Growth = log.Bytes+piece.size, log.Growth+max(piece.bytes, piece.size)
		}
	}
	if p.log.pieces > log.Pieces || p.halted() { // the time alone is not worth a write while it advances
		log.Pieces, log.Until = p.log.pieces, p.log.until.UTC()
	}
}

func (p *pass) endChain() {
	log := &p.d.Log
	if p.noteLog(); log.Chain != "" {
		chain := chainOf(&p.d, p.log, log.Chain)
		chain.Until = chain.Until.UTC()
		log.Ended, log.Chain, log.Pieces, log.Until, p.sweeps = append(log.Ended, chain), "", 0, time.Time{}, true
	}
}

// archiving reports whether the archive continues a snapshot that is taken now.
func (p *pass) archiving() bool {
	return p.d.Log.Chain != "" && p.log.chain == p.d.Log.Chain && p.log.pieces > 0 && !p.log.gap
}

// requestSnapshot adds one that eucad has decided on, and returns its ARN.
func (p *pass) requestSnapshot(prefix string, purpose rds.Purpose) string {
	name := prefix + p.d.Identifier() + p.now.UTC().Format("-2006-01-02-15-04")
	s, err1 := p.d.NewSnapshot(p.ctx, p.tx.Rx, name, purpose)
	_, taken, err2 := rds.Snapshots.Find(p.ctx, p.tx, s.ARN)
	if taken {
		suffix := "-" + strings.ToLower(rand.Text()[:6])
		s.ARN, s.Name = s.ARN+suffix, s.Name+suffix
	}
	p.check(cmp.Or(err1, err2, rds.Snapshots.Add(p.ctx, p.tx, s)))
	p.snapshots = append(p.snapshots, s)
	p.again(busyEvery)
	return s.ARN
}

func (p *pass) takeSnapshots() {
	p.schedule()
	for n := range p.snapshots {
		s := &p.snapshots[n]
		if s.Done {
			continue
		}
		if s.Disk == "" {
			p.begin(s)
		} else {
			p.await(s)
		}
		if s.Done {
			p.announce(s)
			p.again(0) // others wait for it
		}
		if stored, _, err := rds.Snapshots.Find(p.ctx, p.tx, s.ARN); err != nil || stored.Disk != s.Disk || s.Done ||
			!stored.Taken.Equal(s.Taken) {
			p.check(cmp.Or(err, rds.Snapshots.Put(p.ctx, p.tx, *s)))
		}
		p.again(busyEvery)
	}
}

// schedule requests automated snapshots, and those from which replicas are made.
func (p *pass) schedule() {
	d, primary := &p.d, p.primary()
	window := d.BackupWindow.Last(p.now, rds.Day)
	p.again(window.Add(rds.Day).Sub(p.now))
	var waiting []*rds.Server
	for n := range d.Servers {
		s := &d.Servers[n]
		if seed := p.snapshot(s.Seed); s != primary && !s.Retired && s.Volume == "" && s.Guest == "" &&
			(seed == nil || seed.Failure != "") {
			waiting = append(waiting, s)
		}
	}
	var last, failed time.Time
	for _, s := range p.snapshots {
		if s.Failure != "" {
			failed = s.Created
		} else if s.Purpose == rds.Automated && (s.Chain == d.Log.Chain || !s.Done && s.Disk == "") {
			last = s.Created
		}
	}
	// The primary must keep its log for the replicas before their snapshot.
	if !p.serves(primary) || !p.settled(primary) || d.RetentionDays > 0 && !p.archiving() {
		return
	}
	muchLog := d.Log.Growth > max(minGrowth, primary.SizeGiB<<30/10) || d.Log.Growth > 0 && p.overQuota()
	due := d.RetentionDays > 0 && (last.Before(window) || muchLog && p.now.Sub(last) > growthRest)
	if !due && len(waiting) == 0 {
		return
	}
	if rest := failureRest - p.now.Sub(failed); rest > 0 {
		p.again(rest)
		return
	}
	purpose := rds.Automated
	if d.RetentionDays == 0 {
		purpose = rds.Seed
	}
	arn := p.requestSnapshot("rds:", purpose)
	for _, s := range waiting {
		s.Seed = arn
	}
}

// begin has the primary's volume snapshotted. Like a power failure, that needs nothing of the engine.
func (p *pass) begin(s *rds.Snapshot) {
	d, primary := &p.d, p.primary()
	switch {
	case primary == nil || primary.Volume == "" || !d.Initialized && !primary.Serving && d.Deleting:
		p.copySource(s)
		return
	case !d.Initialized && !p.serves(primary), s.Purpose == rds.Final && !p.isOff(primary),
		d.FailingOver && !d.Deleting:
		return
	}
	var disk cloud.Snapshot
	fault := p.try(func() (err error) {
		disk, err = p.machines[primary.ID].Snapshot(p.ctx, p.tx, s.ARN)
		return err
	})
	if fault != nil {
		if fault.Code != serviceguest.TooManySnapshots {
			p.fail(s, fault.Msg)
		}
		return
	}
	s.Disk, s.SizeGiB, s.Data = disk.ID, disk.SizeGiB, d.Data
	if p.serves(primary) && p.settled(primary) { // the data has it
		s.Password = nil
	}
	if s.Purpose == rds.Automated && p.archiving() {
		s.Chain, s.Piece, d.Log.Growth = d.Log.Chain, p.log.pieces, 0
	}
}

// copySource completes a snapshot of a database that has never served, and so has only what it was to be made from.
func (p *pass) copySource(s *rds.Snapshot) {
	s.Done, s.Taken = true, p.now
	switch source := p.d.Source; {
	case p.d.Initialized:
		s.Failure = "its database has no volume any more"
	case source == nil:
	case source.Until.IsZero() && p.source.Usable():
		s.Disk, s.SizeGiB, s.Running = p.source.Disk, p.source.SizeGiB, p.source.Running
	default:
		s.Failure = "its database had not been restored yet"
	}
}

func (p *pass) await(s *rds.Snapshot) {
	disk, err := serviceguest.FindSnapshot(p.ctx, p.tx.Rx, s.Disk)
	switch p.check(err); {
	case disk.State == cloud.SnapshotError:
		p.fail(s, disk.Why)
	case disk.State == cloud.SnapshotCompleted:
		s.Done, s.Taken = true, cmp.Or(s.Taken, p.now)
	case disk.Frozen:
		s.Taken = cmp.Or(s.Taken, p.now)
	}
}

// fail ends a snapshot. Without its final snapshot, a database is not deleted.
func (p *pass) fail(s *rds.Snapshot, why string) {
	s.Done, s.Failure = true, cmp.Or(why, "the volume could not be copied")
	if d := &p.d; s.Purpose == rds.Final && d.Deleting {
		d.Deleting, d.Stopped = false, true
		p.event(d.ARN(), "failure", 0, "The deletion is cancelled, because the final snapshot failed: %s", s.Failure)
	}
}

func (p *pass) announce(s *rds.Snapshot) {
	switch {
	case s.Failure != "":
		p.event(p.d.ARN(), "failure", 0, "The snapshot %s failed: %s", s.Name, s.Failure)
	case s.IsManual() && s.OfCluster:
		p.event(s.ARN, "backup", 75, "Manual cluster snapshot created")
	case s.IsManual():
		p.event(s.ARN, "creation", 42, "Manual snapshot created")
	case s.OfCluster && s.Purpose == rds.Automated:
		p.event(s.ARN, "backup", 169, "Automated cluster snapshot created")
	case s.Purpose == rds.Automated:
		p.event(p.d.ARN(), "backup", 2, "Finished DB instance backup")
	}
}
