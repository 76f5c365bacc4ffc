package series

import (
	"cmp"
	"context"
	"slices"
	"time"

	"eucad/store/cloud"
	"eucad/store/sql/sqldb"
	"eucad/store/traffic"
)

const (
	maxRead = 32 << 20 // bytes that the query of one metric may hold, both encoded and decoded
	maxWork = 1 << 30  // bytes that a request may decode, which takes a few seconds
)

func tooLarge() error {
	return cloud.Faultf(LimitExceeded,
		"The request needs too many data points. Ask for fewer metrics, a shorter time or a longer period.")
}

// A Range is consecutive periods. The first starts at From, and To cuts off the last.
type Range struct {
	From, To time.Time
	Period   int // in seconds
}

// A Summary is the observations of one period in one unit.
type Summary struct {
	Time time.Time
	Unit string
	Stats
}

// Summarize returns the periods of a metric that have data, by unit and time. Extended statistics need histograms.
func (s *Store) Summarize(ctx context.Context, key Key, r Range, histograms bool) (all []Summary, err error) {
	b, _, err := (&reader{Store: s}).read(ctx, key, r, histograms)
	for _, c := range b {
		for _, p := range c.points {
			all = append(all, Summary{unix(p.time), c.unit, p.Stats})
		}
	}
	return all, err
}

// A reader limits the work of one request.
type reader struct {
	*Store
	work int
}

func (r *reader) spend(ctx context.Context, work int) error {
	if r.work += work; r.work > maxWork {
		return tooLarge()
	}
	return ctx.Err()
}

// read returns one point for each period with data, in columns that are sorted by unit.
func (r *reader) read(ctx context.Context, key Key, in Range, histograms bool) (block, Gaps, error) {
	t := totals{origin: in.From.Unix(), to: in.To.Unix(), period: int64(in.Period), histograms: histograms}
	t.from = t.origin
	if expired := r.now() - retention(t.period) - t.origin; expired > 0 {
		t.from += (expired + t.period - 1) / t.period * t.period
	}
	if err := cmp.Or(r.spend(ctx, 16<<10), r.load(ctx)); err != nil || t.from >= t.to {
		return nil, nil, err
	}
	// Points move from a gap to memory, and on to the database. Reading in that order misses none.
	gaps, err := r.gaps(ctx, key, t.from, t.to)
	if err != nil {
		return nil, nil, err
	}
	id := key.resource().id
	logs := r.logsOf(id)
	chunks, generation, err := r.stored(ctx, id.String(), t.from, t.to)
	if err != nil {
		return nil, nil, err
	}
	for _, c := range chunks {
		b, err := r.decodeChunk(ctx, c, key.Name)
		if lost(err) {
			r.db.ReportDamage("points of the metric " + key.Namespace + "/" + key.Name + " of account " + key.Account)
			gaps = append(gaps, Gap{unix(c.oldest), unix(c.newest + 1)})
		} else if err := cmp.Or(err, r.spend(ctx, int(c.size)+b.size())); err != nil {
			return nil, nil, err
		}
		if t.add(b); t.size > maxRead {
			return nil, nil, tooLarge()
		}
	}
	t.add(r.recent(logs, id, key.Name, generation))
	slices.SortFunc(t.block, func(a, b column) int { return cmp.Compare(a.unit, b.unit) })
	return t.block, gaps, nil
}

// logsOf returns the logs of a set's shard. They keep their points after they have been applied.
func (s *Store) logsOf(id setID) (all []*log) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.sealed {
		if l.shard == id.shard() {
			all = append(all, l)
		}
	}
	if l := s.open[id.shard()]; l != nil {
		all = append(all, l)
	}
	return all
}

// recent copies the points of a metric that are newer than a generation.
func (s *Store) recent(logs []*log, id setID, name string, applied int64) (all block) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range logs {
		all = l.addPoints(all, id, name, applied)
	}
	return all
}

// stored returns a set's chunks of a time, its tail as a further chunk, and the last generation that they contain.
func (s *Store) stored(ctx context.Context, id string, from, to int64) (chunks []chunk, generation int64, err error) {
	if !s.db.Exists() {
		return nil, 0, nil
	}
	size := 0
	err = s.db.Read(ctx, func(rx traffic.Rx) error {
		return rx.Each(func(r sqldb.Row) error {
			var c chunk
			var g, checksum int64
			var labels []byte // a tail has these, and a chunk may have an object instead
			err := r.Scan(&g, &c.oldest, &c.newest, &c.size, &c.object.ID, &labels, &c.data, &checksum)
			c.damaged = !traffic.Intact(checksum, append(labels, c.object.ID...), c.data)
			if size += rowSize + len(c.data); size > maxRead {
				return tooLarge()
			}
			chunks, generation = append(chunks, c), max(generation, g)
			return err
		}, `SELECT 0, oldest, newest, size, object, NULL, data, checksum FROM series_chunk
			WHERE set_id = ?1 AND newest >= ?2 AND oldest < ?3
			UNION ALL SELECT generation, 0, written, 0, '', labels, tail, checksum FROM series_set WHERE id = ?1`,
			id, from, to)
	})
	slices.SortFunc(chunks, func(a, b chunk) int { return cmp.Compare(a.newest, b.newest) })
	return chunks, generation, err
}

// totals merge the points of a time into periods.
type totals struct {
	origin, from, to, period int64
	histograms               bool

	block block
	size  int
}

func (t *totals) add(b block) {
	for _, c := range b {
		var to *column
		for _, p := range c.points {
			if p.time < t.from || p.time >= t.to {
				continue
			}
			if to == nil {
				to = t.block.column(c.name, c.unit)
			}
			if start := p.time - (p.time-t.origin)%t.period; t.histograms {
				t.size += to.add(start, p.Stats)
			} else if total := to.at(start); total.Count == 0 {
				total.Stats = Stats{Count: p.Count, Sum: p.Sum, Min: p.Min, Max: p.Max}
			} else {
				total.addTotals(p.Stats)
			}
		}
	}
}
