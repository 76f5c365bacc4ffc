package traffic

import (
	"errors"

	"eucad/store/cloud"
)

// NoLimit is a limit for Tx.Charge, as is any negative number.
const NoLimit = -1

// ErrQuota says that an account would exceed its limit. Each service turns it into its own fault.
var ErrQuota = errors.New("the account's quota is exceeded")

// Charge adds delta to the bytes that an account uses of a kind. An increase fails as CheckSpace does, with ErrQuota or
// with ErrShare, and then changes nothing. A decrease is never refused. With a limit, the default share applies.
func (tx Tx) Charge(account, kind string, delta, limit int64) error {
	return tx.charge(account, kind, delta, limit, &cloud.Limits{})
}

// ChargeQuota is Charge under an account's own quota and share.
func (tx Tx) ChargeQuota(account string, q *cloud.Quota, delta int64, l *cloud.Limits) error {
	return tx.charge(account, q.Kind, delta, l.OfQuota(q), l)
}

func (tx Tx) charge(account, kind string, delta, limit int64, l *cloud.Limits) error {
	if delta <= 0 {
		return tx.Adjust(account, kind, delta)
	}
	err := tx.CheckSpace()
	if limit >= 0 {
		switch used, readErr := tx.Used(account, kind); {
		case readErr != nil:
			return readErr
		case delta > limit-used:
			return ErrQuota
		case err == nil:
			err = tx.checkShare(account, kind, used, delta, l)
		}
	}
	if err != nil && tx.notice {
		err = tx.useReserve(charge{account, kind}, delta, err)
	}
	if err != nil {
		return err
	}
	tx.db.space.free -= delta
	tx.db.space.charged += delta
	return tx.Exec(`INSERT INTO traffic_use (account_id, kind, used) VALUES (?, ?, ?)
		ON CONFLICT (account_id, kind) DO UPDATE SET used = traffic_use.used + excluded.used`, account, kind, delta)
}

// Adjust changes an existing charge without any check. It is for compaction, whose steps may briefly add bytes.
func (tx Tx) Adjust(account, kind string, delta int64) error {
	tx.db.space.charged += max(delta, -delta)
	tx.db.space.free -= delta
	tx.db.shares.repay(charge{account, kind}, -delta)
	return tx.Exec(`UPDATE traffic_use SET used = used + ? WHERE account_id = ? AND kind = ?`, delta, account, kind)
}

// Used returns the sum of an account's charges of a kind.
func (rx Rx) Used(account, kind string) (used int64, err error) {
	err = rx.Row(`SELECT COALESCE((SELECT used FROM traffic_use WHERE account_id = ? AND kind = ?), 0)`,
		account, kind).Scan(&used)
	return used, err
}
