package series

import (
	"cmp"
	"context"
	"database/sql"
	"slices"
	"strings"
	"time"

	"eucad/store/sql/sqldb"
	"eucad/store/traffic"
)

// Listed is for how long after its last data a metric is listed, and counts against the quota.
const Listed = 14 * 24 * time.Hour

// A Filter selects an account's metrics.
type Filter struct {
	Account   string
	Namespace string        // "" for all
	Within    time.Duration // of the last data
	After     string        // a cursor, or ""
}

// A position orders sets.
type position struct{ namespace, id string }

func (p position) compare(o position) int {
	return cmp.Or(cmp.Compare(p.namespace, o.namespace), cmp.Compare(p.id, o.id))
}

type listing struct {
	position
	labels
	log *log  // if the labels are still to be read from memory
	set setID // in that log
}

// List calls yield for each metric, in a stable order, until it returns false.
func (s *Store) List(ctx context.Context, f Filter, yield func(key Key, cursor string) bool) error {
	if err := s.load(ctx); err != nil {
		return err
	}
	start, lastName := position{namespace: f.Namespace}, ""
	if parts := strings.SplitN(f.After, "\n", 3); len(parts) == 3 {
		start, lastName = position{parts[0], parts[1]}, parts[2]
	}
	since, recent := s.now()-int64(f.Within.Seconds()), s.listRecent(f, start)
	for from, more := start, true; more; {
		page, err := s.listStored(ctx, f, from, since)
		if err != nil {
			return err
		}
		n := len(recent)
		if more = len(page) > batchSize; more {
			page, from = page[:batchSize], page[batchSize].position
			n, _ = slices.BinarySearchFunc(recent, from, listing.compare)
		}
		page, recent = s.mergeListings(append(page, recent[:n]...)), recent[n:]
		for _, l := range page {
			for _, n := range l.names {
				if n.written < since || l.position == start && n.name <= lastName {
					continue
				}
				if !yield(Key{f.Account, l.namespace, n.name, l.dimensions}, l.namespace+"\n"+l.id+"\n"+n.name) {
					return nil
				}
			}
		}
	}
	return nil
}

// mergeListings sorts listings, and joins those of the same set.
func (s *Store) mergeListings(all []listing) (merged []listing) {
	slices.SortStableFunc(all, func(a, b listing) int { return a.compare(b.position) })
	for _, l := range all {
		if len(merged) == 0 || merged[len(merged)-1].id != l.id {
			merged = append(merged, listing{position: l.position})
		}
		if l.log != nil {
			s.mu.Lock()
			l.dimensions = l.log.resource(l.set).dimensions
			for _, c := range l.log.addPoints(nil, l.set, "", 0) {
				l.touch(c.name, never)
			}
			s.mu.Unlock()
		}
		last := &merged[len(merged)-1]
		last.dimensions = l.dimensions
		for _, n := range l.names {
			last.touch(n.name, n.written)
		}
	}
	return merged
}

// listRecent returns the sets in memory, sorted. A set may occur more than once.
func (s *Store) listRecent(f Filter, from position) (all []listing) {
	s.mu.Lock()
	for _, l := range s.logs() {
		for id, n := range l.index {
			d := l.identity(n)
			account, namespace := d.bytes(), d.bytes()
			if string(account) != f.Account || f.Namespace != "" && f.Namespace != string(namespace) {
				continue
			}
			if at := (position{string(namespace), id.String()}); at.compare(from) >= 0 {
				all = append(all, listing{position: at, log: l, set: id})
			}
		}
	}
	s.mu.Unlock()
	slices.SortFunc(all, func(a, b listing) int { return a.compare(b.position) })
	return all
}

// listStored returns a batch of sets, and the first of the next batch.
func (s *Store) listStored(ctx context.Context, f Filter, from position, since int64) (page []listing, err error) {
	if !s.db.Exists() {
		return nil, nil
	}
	condition := `(namespace, id) >= (?, ?)`
	if f.Namespace != "" {
		condition, from.namespace = `namespace = ? AND id >= ?`, f.Namespace
	}
	err = s.db.Read(ctx, func(rx traffic.Rx) error {
		return rx.Each(func(r sqldb.Row) error {
			var at position
			var data, tail sql.RawBytes
			var checksum int64
			err := r.Scan(&at.namespace, &at.id, &data, &tail, &checksum)
			if !traffic.Intact(checksum, data, tail) {
				data = nil
			}
			page = append(page, listing{position: at, labels: decodeLabels(data)})
			return err
		}, `SELECT namespace, id, labels, tail, checksum FROM series_set WHERE account_id = ? AND `+condition+`
			AND written >= ? ORDER BY namespace, id LIMIT ?`, f.Account, from.namespace, from.id, since, batchSize+1)
	})
	return page, err
}
