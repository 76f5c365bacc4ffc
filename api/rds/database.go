package rds

import (
	"cmp"
	"context"
	"encoding/base32"
	"fmt"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

func findDatabase(ctx context.Context, rx store.Rx, id string) (*rds.Database, error) {
	d, ok, err := rds.Databases.Find(ctx, rx, id)
	if err == nil && !ok {
		err = fmt.Errorf("the database %s has a name, but no row", id)
	}
	return &d, err
}

// openInstance returns a DB instance, if the caller may perform the current action on it.
func (s *server) openInstance(
	ctx context.Context, rx store.Rx, name string, keys ...authz.Keys,
) (*rds.Database, *rds.Member, error) {
	row, d, err := s.openRow(ctx, rx, s.refer(ctx, rds.TypeInstance, name), keys...)
	if err != nil {
		return nil, nil, err
	}
	m := d.Member(row.(*rds.Name).ResourceID)
	if m == nil {
		return nil, nil, fmt.Errorf("the database %s lacks its instance %s", d.ID, name)
	}
	return d, m, nil
}

// openCluster is openInstance for a cluster.
func (s *server) openCluster(ctx context.Context, rx store.Rx, name string, keys ...authz.Keys) (*rds.Database, error) {
	_, d, err := s.openRow(ctx, rx, s.refer(ctx, rds.TypeCluster, name), keys...)
	return d, err
}

// newDatabase returns one of the caller's, without a cluster or members.
func (s *server) newDatabase(ctx context.Context, rx store.Rx, resourceType string, data rds.Data) *rds.Database {
	account := service.Account(ctx)
	label := strings.ToLower(base32.StdEncoding.EncodeToString(rx.DeriveKey("the RDS domain of " + account)))[:12]
	return &rds.Database{ID: rds.NewResourceID(resourceType), AccountID: account, Region: s.Site.Region,
		Domain: label + "." + s.Site.Region + ".rds.amazonaws.com", Created: rx.Now(), Data: data, RetentionDays: 1}
}

// save stores a change that may need more vCPUs or storage, if the quotas allow that.
func save(ctx context.Context, tx store.Tx, d *rds.Database) error {
	old, _, err := rds.Databases.Find(ctx, tx, d.ID)
	if err != nil {
		return err
	}
	// Pending changes count, because nobody could be refused in the maintenance window.
	future := *d
	future.Members = slices.Clone(d.Members)
	for n := range future.Members {
		future.ApplyPending(&future.Members[n])
	}
	if more := future.VCPUs() - old.VCPUs(); more > 0 {
		err = tx.Allow(ctx, d.AccountID, rds.QuotaVCPUs, more)
	}
	if more := future.StorageGiB() - old.StorageGiB(); more > 0 {
		err = cmp.Or(err, tx.Allow(ctx, d.AccountID, rds.QuotaStorage, more))
	}
	if err != nil {
		return err
	}
	return d.Save(ctx, tx)
}

// saveNew is save for a database with a new instance or cluster, which gets tags.
func (s *server) saveNew(ctx context.Context, tx store.Tx, d *rds.Database, r ref, all map[string]string) error {
	if err := save(ctx, tx, d); err != nil || all == nil {
		return err
	}
	row, err := s.find(ctx, tx.Rx, r)
	if err != nil {
		return err
	}
	*tagsOf(row) = all
	return putRow(ctx, tx, r, row)
}

func isReplica(d *rds.Database, m *rds.Member) bool { return d.Cluster == nil && m.ID != d.ID }

// ownsData reports whether m decides on its database's password, backups and version.
func ownsData(d *rds.Database, m *rds.Member) bool { return d.Cluster == nil && m.ID == d.ID }

func isDeleting(d *rds.Database, m *rds.Member) bool { return d.Deleting || m.Deleting }

// staying returns the members that are not being deleted.
func staying(d *rds.Database) (all []*rds.Member) {
	for n := range d.Members {
		if m := &d.Members[n]; !isDeleting(d, m) {
			all = append(all, m)
		}
	}
	return all
}

// isSettled reports whether a status is Available or a failure, from which an action may be the way out.
func isSettled(status rds.Status) bool {
	return !slices.Contains([]rds.Status{rds.Creating, rds.Modifying, rds.Rebooting, rds.Upgrading, rds.Starting,
		rds.Stopping, rds.Stopped, rds.Deleting, rds.FailingOver}, status)
}

// begin sets a transitional status, unless other work is under way. The controller reports the end of all work at once.
func begin(status *rds.Status, to rds.Status) {
	if isSettled(*status) {
		*status = to
	}
}

func instanceState(format string, args ...any) error {
	return cloud.Faultf("InvalidDBInstanceState", format, args...)
}

func clusterState(format string, args ...any) error {
	return cloud.Faultf("InvalidDBClusterStateFault", format, args...)
}

func instanceUnavailable(m *rds.Member) error {
	return instanceState("Instance %s is not in available state. It is %s.", m.Name, m.Status)
}

func clusterUnavailable(c *rds.Cluster) error {
	return clusterState("DB cluster %s is not currently in the available state. It is %s.", c.Name, c.Status)
}

// eachSettings calls f with the settings of every cluster and instance of the caller's, until it returns an error.
func eachSettings(ctx context.Context, rx store.Rx, f func(*rds.Database, ref, *rds.Settings) error) error {
	all, err := rds.Databases.List(ctx, rx, service.Account(ctx))
	for n := 0; n < len(all) && err == nil; n++ {
		d := &all[n]
		if d.Cluster != nil && d.Deleted.IsZero() {
			err = f(d, ref{d.ARN(), rds.TypeCluster, d.Cluster.Name}, &d.Cluster.Settings)
		}
		for _, m := range d.Members {
			err = cmp.Or(err, f(d, ref{d.MemberARN(&m), rds.TypeInstance, m.Name}, &m.Settings))
		}
	}
	return err
}

// readFresh runs a listing with restorable times. It calls list for the databases, brings their logs up to date, and
// calls describe in a second transaction.
func (s *server) readFresh(
	ctx context.Context, list func(store.Rx) (databases []string, _ error), describe func(store.Rx) error,
) error {
	var ids []string
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		ids, err = list(rx)
		return err
	})
	if err != nil {
		return err
	}
	s.Databases.Refresh(ctx, slices.Compact(slices.Sorted(slices.Values(ids)))...)
	return s.DB.Read(ctx, describe)
}
