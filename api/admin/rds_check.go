package admin

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/module/rds"
)

const (
	maxUnsynced    = 30 * time.Minute // a new standby needs a snapshot, and must catch up
	namedDatabases = 20               // in one finding
)

// dbFindings sorts the ARNs of databases by what is wrong with them.
type dbFindings struct {
	failed                                 []Finding
	outdated, unsynced, sameHost, samePool []string
}

// checkDatabases returns the findings about tenants' databases. checkPacks has those about missing packs.
func (s *Server) checkDatabases(ctx context.Context) ([]Finding, error) {
	var f dbFindings
	err := s.DB.Read(ctx, func(rx store.Rx) error {
		all, err := rds.Databases.All(ctx, rx)
		for _, d := range all {
			if !d.Deleting && d.Deleted.IsZero() {
				err = cmp.Or(err, f.add(ctx, rx, &d))
			}
		}
		return err
	})
	found := f.failed
	if len(f.unsynced) > 0 {
		found = append(found, NewFinding(Warning, "database standbys", fmt.Sprintf(
			"these databases have had no standby in sync for over %s, and cannot fail over: %s", Roughly(maxUnsynced),
			someOf(f.unsynced)), "eucad explain ARN shows what the standby waits for"))
	}
	for _, note := range []struct {
		arns      []string
		what, fix string
	}{
		{f.outdated, "these databases run older packs than are installed", "each gets them in its maintenance window, " +
			"or when its owner runs aws rds apply-pending-maintenance-action"},
		{f.sameHost, "the primary and the standby of these databases run on the same node",
			"add a node to one of their zones, and move the standby with eucad instance migrate"},
		{f.samePool, "the primary and the standby of these databases have their volumes in the same pool",
			"unless that pool is replicated, give their subnet groups zones with separate storage, or see eucad pool move"},
	} {
		if len(note.arns) > 0 {
			found = append(found, Finding{OK: true, Note: true, What: note.what + ": " + someOf(note.arns), Fix: note.fix})
		}
	}
	return found, err
}

func (f *dbFindings) add(ctx context.Context, rx store.Rx, d *rds.Database) error {
	for _, m := range d.Members {
		if arn := d.MemberARN(&m); m.Problem != "" && !m.Deleting { // the text may come from a guest
			f.failed = append(f.failed, NewFinding(Warning, "database "+arn,
				fmt.Sprintf("the database %s is %s: %.300q", arn, m.Status, m.Problem), "run eucad explain "+arn))
		}
	}
	if d.Outdated != "" {
		f.outdated = append(f.outdated, d.ARN())
	}
	if !d.Unsynced.IsZero() && rx.Now().Sub(d.Unsynced) > maxUnsynced {
		f.unsynced = append(f.unsynced, d.ARN())
	}
	if d.Server(d.Primary) == nil || d.Server(d.Standby) == nil {
		return nil
	}
	a, err1 := describeServer(ctx, rx, d, d.Server(d.Primary))
	b, err2 := describeServer(ctx, rx, d, d.Server(d.Standby))
	if a.Guest != nil && b.Guest != nil && a.Guest.Node != "" && a.Guest.Node == b.Guest.Node && !d.Stopped {
		f.sameHost = append(f.sameHost, d.ARN())
	}
	if a.Pool != "" && a.Pool == b.Pool && a.cluster == b.cluster {
		f.samePool = append(f.samePool, d.ARN())
	}
	return cmp.Or(err1, err2)
}

func someOf(arns []string) string {
	text := strings.Join(arns[:min(len(arns), namedDatabases)], ", ")
	if more := len(arns) - namedDatabases; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text
}
