package object

import (
	"context"
	"errors"
	"hash/maphash"
	"strings"
	"time"

	"eucad/store/cloud"
	"eucad/store/cloud/charge"
	"eucad/store/sql/postgres"
	"eucad/store/sql/sqldb"
)

// An Allow limits the content of objects. Their keys, metadata and tags are rows of the index, which also empty objects
// have, so a ledger limits those. It also limits the log, but only for what does not stay: a version is charged if it
// is replaced or deleted within a day. An account may therefore upload as many objects as it can store.

// A Payer is the owner of the bucket that a client's request is about.
type Payer struct {
	Account, Action string
	Limits          func(ctx context.Context, account string) (cloud.Limits, error)
}

type payerKey struct{}

// WithPayer returns a context whose writes are charged, and may be refused.
func WithPayer(ctx context.Context, p Payer) context.Context {
	return context.WithValue(ctx, payerKey{}, p)
}

// A bill is the account of one write, and what that has done.
type bill struct {
	charge.Write
	charge.Effect
	limits cloud.Limits

	rows, removed int64 // bytes, the first without content
	stays         bool  // it has stored a version, or has hidden one
	idle          bool  // it has added a delete marker that hides nothing
}

// submitCharged is submit, which it repeats after counting the account's rows if the writer asks for that.
func (s *Store) submitCharged(ctx context.Context, fn func(*tx) error) error {
	p, ok := ctx.Value(payerKey{}).(Payer)
	if !ok {
		return s.submit(ctx, fn)
	}
	limits, err := p.Limits(ctx, p.Account)
	class := charge.ClassOf(&cloud.Call{Action: p.Action})
	b := &bill{Write: charge.Write{Account: p.Account, Class: class, Service: "s3"}, limits: limits}
	for err == nil {
		if err = s.submit(ctx, func(t *tx) error { return t.runCharged(b, fn) }); !errors.Is(err, charge.ErrRecount) {
			break
		}
		err = s.ledger.Recount(&b.Write, func() (bytes int64, err error) {
			err = s.view(ctx, func(c sqldb.Conn) error {
				return c.Row(countRows, p.Account, charge.RowOverhead).Scan(&bytes)
			})
			return bytes, err
		})
	}
	return err
}

// countRows has three overheads for a version or a part, because most have a blob with checksums.
const countRows = `SELECT CAST(COALESCE(SUM(octet_length(settings)
	+ (SELECT COALESCE(SUM(3 * CAST(?2 AS bigint) + octet_length(v.name) + octet_length(v.meta)), 0)
		FROM version v WHERE v.bucket = b.id)
	+ (SELECT COALESCE(SUM(?2 + octet_length(u.name) + octet_length(u.meta)), 0) FROM upload u WHERE u.bucket = b.id)
	+ (SELECT COALESCE(SUM(3 * ?2 + octet_length(p.meta)), 0)
		FROM upload u JOIN part p ON p.upload = u.id WHERE u.bucket = b.id)), 0) AS bigint) FROM bucket b WHERE owner = ?1`

var limitsSeed = maphash.MakeSeed()

func (t *tx) runCharged(b *bill, fn func(*tx) error) error {
	disk, indexDisk := t.s.diskSize, t.s.diskSize
	if t.s.term != nil {
		indexDisk = charge.Unlimited
	}
	terms := charge.IndexTerms(&b.limits, indexDisk, disk)
	version := maphash.Comparable(limitsSeed, terms)
	_, err := t.s.ledger.Begin(&b.Write, version, func(first bool) (_ charge.Terms, err error) {
		if first {
			terms.RowsAtMost, err = t.indexSize()
		}
		return terms, err
	})
	if err != nil {
		return err
	}
	t.bill = b
	defer func() { t.bill = nil }()
	if err := fn(t); err != nil {
		return err
	}
	if b.stays {
		b.Written = 1
	} else if b.idle && !b.Deleted {
		b.Class = charge.Call
	}
	b.Written, b.Growth = b.Written+b.removed, b.Growth+b.rows
	if _, err = t.s.ledger.End(&b.Write, b.Effect); err == nil && b.stays {
		t.s.ledger.Grow(b.Account, b.rows)
	}
	return err
}

func (t *tx) indexSize() (size int64, err error) {
	if pg, ok := t.Conn.(*postgres.Conn); ok {
		return pg.Size(postgres.Objects)
	}
	err = t.Row(`SELECT page_count * page_size FROM pragma_page_count, pragma_page_size`).Scan(&size)
	return size, err
}

// The following methods do nothing for a nil bill.

func (b *bill) noteStatement(query string, args []any) {
	if b == nil {
		return
	}
	text, content := charge.SizeOf(args)
	b.Written += text + content
	if !strings.HasPrefix(query, "DELETE") {
		b.rows += text + charge.RowOverhead
		b.Added = b.Added || strings.HasPrefix(query, "INSERT")
	}
}

// noteVersion notes a new version, which has the same name as previous.
func (b *bill) noteVersion(v, previous *Version) {
	switch {
	case b == nil:
	case v.Marker && alive(previous) == nil:
		b.idle = true
	default:
		b.stays = true
	}
}

func (b *bill) noteRemoved(v *Version, now time.Time) {
	if b == nil {
		return
	}
	row := int64(3*charge.RowOverhead + len(v.Name) + len(v.Meta))
	b.Growth, b.Deleted = b.Growth-row, true
	if now.Sub(v.Modified) >= 24*time.Hour {
		return
	}
	b.removed += row
	if v.Size <= smallMost {
		b.removed += v.Size
	}
}

func (b *bill) noteAborted() {
	if b != nil {
		b.Deleted = true
	}
}
