package object

import (
	"context"
	"math"
	"strconv"
	"strings"

	"eucad/store/sql/sqldb"
)

// A Query says what to list.
type Query struct {
	Prefix    string
	Delimiter string // names that have it after Prefix are listed as one, up to it
	After     string // begins behind that name, or all that begins with it if it ends with Delimiter
	AfterID   string // is List.LastID, to begin among its versions
	Resumed   bool   // After is known to be a List.Last
	Most      int
	All       bool // every version; else objects that are there
}

// A List is a part of what a bucket has, in the order of names' bytes.
type List struct {
	Versions []Version
	Prefixes []string
	More     bool   // there is more
	Last     string // name or prefix that was listed last
	LastID   string // where to go on after that version, if it was one
}

// A place in the order of versions: what follows is behind it.
type place struct {
	name string
	age  int64
}

// behind is greater than all names that begin with prefix, which are UTF-8.
func behind(prefix string) place { return place{prefix + "\xff", 0} }

// stepMost is how many rows are passed over one by one before the index is asked for
// the next one that counts.
const stepMost = 16

// hiddenMost is how many deleted objects a list passes over: then it ends early, for a bucket
// may have any number of them, and others want to read, too.
const hiddenMost = 10_000

// List lists what a bucket has.
func (s *Store) List(ctx context.Context, b *Bucket, q Query) (l List, err error) {
	if q.Most <= 0 {
		return l, nil
	}
	w := &walk{Query: q, bucket: b, List: &l}
	err = s.view(ctx, func(c sqldb.Conn) error {
		if q.AfterID == Null { // start needs its place among the versions
			v, err := find(c, b, q.After, Null)
			if err != nil {
				return err
			}
			if w.AfterID = ""; v != nil {
				w.AfterID = idOf(v.age)
			}
		}
		if group := w.group(q.After); group != "" && group != q.After && !q.Resumed {
			// Its prefix sorts before After, and is skipped. But a page that ended at hiddenMost has not listed it yet.
			v, err := find(c, b, q.After, "")
			if err != nil {
				return err
			}
			if q.All || v == nil || !v.Marker {
				w.After, w.AfterID = group, ""
			}
		}
		from := w.start()
		if w.any { // the versions that were listed may have been deleted since
			v, err := find(c, b, q.After, "")
			if err != nil {
				return err
			}
			w.any = v != nil && v.age <= from.age
		}
		for from != nil {
			if err := ctx.Err(); err != nil {
				return err
			}
			if from, err = w.pass(c, *from); err != nil {
				return err
			}
		}
		return nil
	})
	return l, err
}

// A walk goes through the versions of a bucket.
type walk struct {
	Query
	*List
	bucket *Bucket
	seen   string // name of the row before
	any    bool   // there was one
	hidden int    // objects that were deleted
	page   int    // rows of the next query on PostgreSQL
}

// start returns where to begin.
func (w *walk) start() *place {
	from := place{w.Prefix, math.MinInt64}
	if w.After >= w.Prefix && w.After != "" {
		from = place{w.After, math.MaxInt64}
		if group := w.group(w.After); group == w.After && group != "" {
			from = behind(group)
		}
		if n, err := strconv.ParseUint(w.AfterID, 36, 63); err == nil {
			from.age, w.seen, w.any = -int64(n), w.After, true
		}
	}
	return &from
}

// group returns the prefix that a name is listed under, "" for itself.
func (w *walk) group(name string) string {
	if w.Delimiter == "" || !strings.HasPrefix(name, w.Prefix) {
		return ""
	}
	if i := strings.Index(name[len(w.Prefix):], w.Delimiter); i >= 0 {
		return name[:len(w.Prefix)+i+len(w.Delimiter)]
	}
	return ""
}

// pass lists rows from a place on. It returns where to go on when that is far; nil
// is the end.
func (w *walk) pass(c sqldb.Conn, from place) (*place, error) {
	rows, limit, err := w.query(c, from)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	skip := place{} // what is not behind it does not count
	for steps := 0; rows.Next(); {
		v, err := scanVersion(rows)
		if err != nil {
			return nil, err
		}
		if !strings.HasPrefix(v.Name, w.Prefix) {
			return nil, nil
		}
		from, limit = place{v.Name, v.age}, limit-1
		if skip.name != "" && v.Name <= skip.name {
			if steps++; steps > stepMost {
				w.page = pageMin
				return &skip, nil
			}
			continue
		}
		steps = 0
		v.Latest = !w.any || v.Name != w.seen
		w.seen, w.any = v.Name, true
		if !w.All {
			skip = place{v.Name, math.MaxInt64}
			if v.Marker {
				if w.hidden++; w.hidden >= hiddenMost && w.group(v.Name) != v.Name {
					w.More, w.Last = true, v.Name
					return nil, nil
				}
				continue
			}
		}
		group := w.group(v.Name)
		if w.More = len(w.Versions)+len(w.Prefixes) == w.Most; w.More {
			return nil, nil
		}
		if group != "" {
			w.Prefixes = append(w.Prefixes, group)
			w.Last, w.LastID, skip = group, "", behind(group)
			continue
		}
		w.Versions = append(w.Versions, *v)
		w.Last, w.LastID = v.Name, idOf(v.age)
	}
	if limit != 0 {
		return nil, rows.Err()
	}
	w.page = min(2*w.page, pageMax)
	if skip.name != "" && from.name <= skip.name {
		from = skip
	}
	return &from, nil
}

// PostgreSQL sends a query's whole result, so rows are read in pages. A page is small after a jump,
// which wastes the rest of it, and grows while pages are used up.
const (
	pageMin = 2 * stepMost
	pageMax = 2048
)

// query returns the rows from a place on, and their limit; -1 for none.
func (w *walk) query(c sqldb.Conn, from place) (rows sqldb.Rows, limit int, err error) {
	const query = `SELECT ` + versionColumns + ` FROM version WHERE bucket = ? AND (name, age) > (?, ?)`
	if c.Dialect() == sqldb.SQLite {
		rows, err = c.Query(query+` ORDER BY name, age`, w.bucket.id, from.name, from.age)
		return rows, -1, err
	}
	if w.page == 0 {
		w.page = min(w.Most, pageMax) + 1
	}
	rows, err = c.Query(query+` AND name < ? ORDER BY name, age LIMIT ?`, w.bucket.id, from.name, from.age,
		behind(w.Prefix).name, w.page)
	return rows, w.page, err
}
