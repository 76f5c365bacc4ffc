package charge

import (
	"syscall"
	"time"

	"eucad/store/cloud"
)

// Unlimited is more than any database holds, and small enough for sums.
const Unlimited = 1 << 56

const day = 24 * time.Hour

var (
	rowsQuota = cloud.Quota{Kind: cloud.QuotaStoreMiB, Name: "Records of all resources, in MiB", Default: 2048,
		Unit: "MiB of records", Per: "account", Fault: limitExceeded}
	writesQuota = cloud.Quota{Kind: cloud.QuotaStoreWrites, Name: "Changes to records, in MiB a day", Default: 4096,
		Unit: "MiB of changes a day", Per: "account", Fault: limitExceeded}
	shareQuota = cloud.Quota{Kind: cloud.QuotaStoreShare, Name: "Share of the state disk for records, in percent",
		Default: 5, Unit: "percent of the state disk for records", Per: "account", Max: 100, Fault: limitExceeded}

	objectsQuota, _ = cloud.FindQuota(cloud.QuotaObjects)
	diskQuota, _    = cloud.FindQuota(cloud.QuotaDiskShare)
)

// Quotas returns those that apply to all services.
func Quotas() []cloud.Quota { return []cloud.Quota{rowsQuota, writesQuota, shareQuota} }

// A Limit is a number of bytes, and the quota that sets it.
type Limit struct {
	Bytes int64
	Quota string
}

// Terms are what a Ledger must know of an account.
type Terms struct {
	Name      string
	Rows, Log Limit // Log is for a day
	Timed     bool  // its calls are refused when it keeps the writer busy

	// Only the first Terms of an account need these.
	RowsAtMost int64 // below Unlimited, or an unlimited account would be counted
	Logged     int64 // see Ledger.End
	LoggedAgo  time.Duration
}

// TermsOf returns an account's limits in the store. rowsDisk and logDisk are the sizes of the disks that have the
// database and its log, or Unlimited.
func TermsOf(name string, l *cloud.Limits, rowsDisk, logDisk int64) Terms {
	return Terms{Name: name, Timed: !l.Unlimited, Log: logLimit(l, logDisk),
		Rows: quotaOf(l, &rowsQuota, 20).within(l, &shareQuota, rowsDisk)}
}

// IndexTerms returns an account's limits in the object index. Its rows there grow with its objects, so their quotas
// apply. The share is of half the disk, because the content needs space too.
func IndexTerms(l *cloud.Limits, rowsDisk, logDisk int64) Terms {
	if rowsDisk != Unlimited {
		rowsDisk /= 2
	}
	rows := quotaOf(l, &objectsQuota, 30).within(l, &diskQuota, rowsDisk)
	rows.Bytes = max(rows.Bytes, minReserve) // buckets have a quota of their own
	return Terms{Log: logLimit(l, logDisk), Rows: rows}
}

// logLimit lets an account fill its share of the disk in a day, and replace it.
func logLimit(l *cloud.Limits, disk int64) Limit {
	return quotaOf(l, &writesQuota, 20).within(l, &shareQuota, min(2*disk, Unlimited))
}

// quotaOf converts a quota whose unit is 2^shift bytes.
func quotaOf(l *cloud.Limits, q *cloud.Quota, shift int) Limit {
	return Limit{min(l.OfQuota(q), Unlimited>>shift) << shift, q.Kind}
}

// within lowers a limit to a percentage of a disk. 100 exempts the account.
func (limit Limit) within(l *cloud.Limits, share *cloud.Quota, disk int64) Limit {
	percent := l.OfQuota(share)
	if bytes := disk / 100 * percent; percent < 100 && disk != Unlimited && bytes < limit.Bytes {
		return Limit{bytes, share.Kind}
	}
	return limit
}

// SizeOf returns the bytes of a statement's arguments. Those of text include RowOverhead.
func SizeOf(args []any) (text, binary int64) {
	for _, arg := range args {
		switch v := arg.(type) {
		case string:
			text += int64(len(v))
		case []byte:
			binary += int64(len(v))
		}
	}
	return text + RowOverhead, binary
}

// DiskSize returns the size of the file system that has dir, or Unlimited if it does not tell.
func DiskSize(dir string) int64 {
	var fs syscall.Statfs_t
	if syscall.Statfs(dir, &fs) != nil || fs.Blocks == 0 {
		return Unlimited
	}
	return min(int64(fs.Blocks)*int64(fs.Bsize), Unlimited)
}
