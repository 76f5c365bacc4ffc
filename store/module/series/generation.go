package series

import (
	"iter"
	"maps"
	"slices"
)

const (
	maxEntries = 128 // more than an instance reports between two saves

	// Sizes in memory.
	entrySize  = 16
	bufferSize = 256
)

// A generation is what resources reported between two saves.
type generation struct {
	number    int64 // 0 while it is active
	buffers   map[string]*buffer
	size      int
	journaled bool // under Store.saving

	kinds     []kind
	kindIndex map[kind]int32
}

type kind struct{ name, unit string }

// A buffer holds a set's points. Most are single values, which wait in a list: that takes a fraction of a block's
// memory, and the garbage collector need not scan it.
type buffer struct {
	Resource
	entries []entry
	merged  block
}

type entry struct {
	kind   int32
	minute uint32
	value  float64
}

func newGeneration() *generation {
	return &generation{buffers: map[string]*buffer{}, kindIndex: map[kind]int32{}}
}

// add skips measures that are not valid.
func (g *generation) add(r Resource, at int64, measures []Measure) {
	b := g.buffers[r.id]
	for _, m := range measures {
		if !m.Stats.valid() {
			continue
		}
		if b == nil {
			b = &buffer{Resource: r, entries: make([]entry, 0, len(measures))}
			g.buffers[r.id], g.size = b, g.size+bufferSize
		}
		k := kind{m.Name, m.Unit}
		if s := m.Stats; s.Count != 1 || s.Min != s.Sum || s.Max != s.Sum {
			g.merge(b, k, at, s)
			continue
		}
		if len(b.entries) == maxEntries {
			for _, e := range b.entries {
				g.merge(b, g.kinds[e.kind], int64(e.minute)*minute, Value(e.value))
			}
			b.entries, g.size = b.entries[:0], g.size-maxEntries*entrySize
		}
		b.entries, g.size = append(b.entries, entry{g.index(k), uint32(at / minute), m.Stats.Sum}), g.size+entrySize
	}
}

func (g *generation) index(k kind) int32 {
	i, ok := g.kindIndex[k]
	if !ok {
		i = int32(len(g.kinds))
		g.kindIndex[k], g.kinds = i, append(g.kinds, k)
	}
	return i
}

func (g *generation) merge(b *buffer, k kind, at int64, s Stats) {
	c := b.merged.column(k.name, k.unit)
	if len(c.points) == 0 {
		g.size += columnSize
	}
	g.size += c.add(at, s)
}

// points returns a copy of those of one metric, or of all for "".
func (g *generation) points(b *buffer, only string) block { return g.addPoints(nil, b, only) }

func (g *generation) addPoints(all block, b *buffer, only string) block {
	for _, c := range b.merged {
		if only == "" || only == c.name {
			all.merge(c)
		}
	}
	for _, e := range b.entries {
		if k := g.kinds[e.kind]; only == "" || only == k.name {
			all.column(k.name, k.unit).add(int64(e.minute)*minute, Value(e.value))
		}
	}
	return all
}

func (g *generation) labels(b *buffer) labels {
	l := labels{dimensions: b.dimensions}
	for _, c := range b.merged {
		l.touch(c.name, never)
	}
	for _, e := range b.entries {
		l.touch(g.kinds[e.kind].name, never)
	}
	return l
}

// batches yields the points of frozen generations, in the order of their rows' keys.
func batches(frozen ...*generation) iter.Seq[[]*update] {
	buffers := map[string]*buffer{}
	for _, g := range frozen {
		maps.Copy(buffers, g.buffers)
	}
	return func(yield func([]*update) bool) {
		for ids := range slices.Chunk(slices.Sorted(maps.Keys(buffers)), batchSize) {
			batch := make([]*update, len(ids))
			for i, id := range ids {
				batch[i] = &update{buffers[id].Resource, pointsAfter(0, id, frozen)}
			}
			if !yield(batch) {
				return
			}
		}
	}
}

// pointsAfter returns a set's points in those generations whose numbers are above applied.
func pointsAfter(applied int64, id string, frozen []*generation) (all block) {
	for _, g := range frozen {
		if b := g.buffers[id]; b != nil && g.number > applied {
			all = g.addPoints(all, b, "")
		}
	}
	return all
}

// encodeParts returns its rows in the journal.
func (g *generation) encodeParts() (parts [][]byte) {
	for batch := range batches(g) {
		var e encoder
		for _, u := range batch {
			e = e.text(u.account).text(u.namespace).dimensions(u.dimensions).bytes(u.encode())
		}
		parts = append(parts, e)
	}
	return parts
}

func (g *generation) decodePart(data []byte) error {
	for d := (decoder{rest: data}); d.more(); {
		r := NewResource(d.text(), d.text(), d.dimensions()...)
		b, err := decodeBlock(d.bytes(), "")
		if !d.require(err == nil) {
			return d.err
		}
		for _, c := range b {
			for _, p := range c.points {
				g.add(r, p.time, []Measure{{c.name, c.unit, p.Stats}})
			}
		}
	}
	return nil
}
