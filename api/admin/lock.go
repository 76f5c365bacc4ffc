package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// ObjectLocks are the retentions and legal holds in buckets.
type ObjectLocks interface {
	// LockedBuckets returns the number of locked versions in each of an account's buckets that has any.
	LockedBuckets(ctx context.Context, account string) (map[string]int64, error)

	// LiftLocks ends the locks of all versions in a bucket of an account.
	LiftLocks(ctx context.Context, account, bucket string) error
}

// A Lock keeps a resource of a tenant from being deleted.
type Lock struct {
	Resource string `json:"resource"` // an ID, or s3://BUCKET
	Details  string `json:"details"`

	// InBin says that a retention rule keeps it in the Recycle Bin, which does not prevent the account's deletion.
	InBin bool `json:"in_recycle_bin,omitempty"`
}

const bucketScheme = "s3://"

// listLocks answers GET /accounts/{name}/locks.
func (s *Server) listLocks(r *http.Request) (locks []Lock, err error) {
	ctx := r.Context()
	var a cloud.Account
	err = s.DB.Read(ctx, func(rx store.Rx) (err error) {
		if a, err = find(ctx, rx, r.PathValue("name")); err == nil {
			locks, err = storedLocks(ctx, rx, a.ID)
		}
		return err
	})
	if err != nil || s.ObjectLocks == nil {
		return locks, err
	}
	buckets, err := s.ObjectLocks.LockedBuckets(ctx, a.ID)
	for _, name := range slices.Sorted(maps.Keys(buckets)) {
		locks = append(locks, Lock{Resource: bucketScheme + name,
			Details: fmt.Sprintf("object versions under retention or a legal hold: %d", buckets[name])})
	}
	return locks, err
}

func storedLocks(ctx context.Context, rx store.Rx, account string) (locks []Lock, _ error) {
	snapshots, err := ec2.LockedSnapshots(ctx, rx, account)
	for _, v := range snapshots {
		locks = append(locks, Lock{Resource: v.ID,
			Details: "locked in " + v.Lock.Mode + " mode until " + v.Lock.Expires(rx.Now()).Format(time.RFC3339)})
	}
	entries, binErr := ec2.BinEntries(ctx, rx, ec2.BinKinds...)
	for _, e := range entries {
		if e.AccountID == account && !e.Recycled.InSafetyNet() {
			locks = append(locks, Lock{Resource: e.ID, InBin: true,
				Details: "kept in the Recycle Bin by a retention rule until " + e.Recycled.RuleUntil.Format(time.RFC3339)})
		}
	}
	return locks, cmp.Or(err, binErr)
}

// liftLock answers POST /accounts/{name}/locks/lift with the parameter resource. It takes one, so that the audit trail
// names each. The account may be in its deletion, which a late lock can hold up.
func (s *Server) liftLock(r *http.Request) (_ struct{}, err error) {
	ctx, resource := audited(r, "LiftLock"), r.URL.Query().Get("resource")
	bucket, isBucket := strings.CutPrefix(resource, bucketScheme)
	isBucket = isBucket && s.ObjectLocks != nil
	var a cloud.Account
	err = s.DB.Write(ctx, func(tx store.Tx) (err error) {
		a, err = find(ctx, tx.Rx, r.PathValue("name"))
		if err == nil && !isBucket {
			err = ec2.LiftLock(ctx, tx, a.ID, resource)
		}
		if err != nil {
			return err
		}
		return tx.Audit(ctx) // for a bucket, before the change, which no crash may leave unrecorded
	})
	if err == nil && isBucket {
		err = s.ObjectLocks.LiftLocks(ctx, a.ID, bucket)
	}
	return struct{}{}, err
}
