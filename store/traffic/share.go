package traffic

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"eucad/store/cloud"
)

// A quota knows nothing of the disk. So by default an account may also have only as much as remains free: the first
// gets half of the space, and the next a quarter. The cloud's own notices can exceed a share, and can use a reserve
// beyond the point at which the database is full.

const (
	reserveShare = 16 // the reserve is one part in so many of a size limit
	noticeShare  = 16 // an account's notices get one part in so many of the reserve

	refusalTime = 10 * time.Minute // for which eucad doctor names an account
)

var (
	// ErrShare is the ErrQuota of an account that has used its share of the free space.
	ErrShare = fmt.Errorf("%w: it has used its share of the free space", ErrQuota)

	// ErrReserve wraps the error of a notice whose account can have no more of the reserve.
	ErrReserve = errors.New("the reserve for notices is used up")
)

// ShareFault explains ErrShare to a client.
func ShareFault(q *cloud.Quota) error {
	return cloud.Faultf(q.Fault, "This account has used its share of the cloud's free space for %s. Delete some, or "+
		"ask the operator to add space or to raise the limit '%s'.", q.Unit, cloud.QuotaDatabaseShare)
}

type noticeKey struct{}

// AsNotice returns a context whose writes store the cloud's own notices.
func AsNotice(ctx context.Context) context.Context { return context.WithValue(ctx, noticeKey{}, true) }

// IsNotice reports whether the write has a context from AsNotice.
func (tx Tx) IsNotice() bool { return tx.notice }

type charge struct{ account, kind string }

// shares are the accounts that are short of space. A restart forgets them, but the reserve as a whole is measured.
type shares struct {
	refused  map[string]time.Time // by the name of the problem
	borrowed map[charge]int64     // from the reserve
}

func (tx Tx) checkShare(account, kind string, used, delta int64, l *cloud.Limits) error {
	db := tx.db
	if leave := l.MustLeave(cloud.QuotaDatabaseShare, used+delta); leave == 0 || leave <= db.space.free-delta {
		return nil
	}
	if db.shares.refused == nil {
		db.shares.refused = map[string]time.Time{}
	}
	what := "the account " + account + " in " + db.Name.Title()
	db.shares.refused[what] = time.Now()
	db.opt.Troubles.Set(what, fmt.Errorf("it has used its share of the free space, with %d MiB of %s", used>>20, kind),
		"have it delete data, run eucad account limit ACCOUNT "+cloud.QuotaDatabaseShare+"=PERCENT, or add disk space "+
			"and raise --database-traffic-gib")
	return ErrShare
}

func (db *DB) forgetRefusals() {
	for what, at := range db.shares.refused {
		if time.Since(at) >= refusalTime {
			delete(db.shares.refused, what)
			db.opt.Troubles.Clear(what)
		}
	}
}

// useReserve admits a notice in spite of a refusal, if it can.
func (tx Tx) useReserve(c charge, delta int64, refusal error) error {
	s, space := &tx.db.shares, &tx.db.space
	if delta > space.free+space.reserve || s.borrowed[c] >= space.reserve/noticeShare {
		if errors.Is(refusal, ErrShare) { // the cloud fails to deliver, so the notice must wait
			refusal = cloud.Faultf(cloud.Unavailable, "This account has used its share of the cloud's free space.")
		}
		return fmt.Errorf("%w: %w", ErrReserve, refusal)
	}
	if s.borrowed == nil {
		s.borrowed = map[charge]int64{}
	}
	s.borrowed[c] += delta
	tx.onUndo = append(tx.onUndo, func() { s.repay(c, delta) })
	return nil
}

func (s *shares) repay(c charge, bytes int64) {
	if owed, ok := s.borrowed[c]; ok && owed > bytes {
		s.borrowed[c] = owed - bytes
	} else {
		delete(s.borrowed, c)
	}
}

// nameLargest adds the accounts with the most data to the error of a full database. Only the operator sees them.
func (tx Tx) nameLargest(err error) error {
	if err == nil || failureOf(err) != &atLimit && failureOf(err) != &diskFull {
		return err
	}
	largest, _ := Column[string](tx.Rx, // err matters more than a failure of this query
		`SELECT account_id FROM traffic_use WHERE used > 0 GROUP BY account_id ORDER BY SUM(used) DESC LIMIT 3`)
	if len(largest) == 0 {
		return err
	}
	return fmt.Errorf("%w; the accounts with the most data are %s", err, strings.Join(largest, ", "))
}
