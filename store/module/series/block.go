package series

import (
	"cmp"
	"math"
	"slices"
)

const (
	blockVersion = 1

	// Sizes in memory.
	pointSize  = 64
	binSize    = 16
	columnSize = 128

	// maxBlock limits what damaged data can make the decoder allocate. Real blocks stay below it; see compactionStep.
	maxBlock = 64 << 20
)

// A block is points of a set: its tail, a chunk, or what is in memory.
type block []column

// A column is the points of one metric in one unit, in order of time. It has at least one.
type column struct {
	name, unit string
	points     []point
}

type point struct {
	time int64
	Stats
}

// column finds or adds a column, to which the caller must add a point.
func (b *block) column(name, unit string) *column { return b.sizedColumn(name, unit, 5) }

// sizedColumn is column with the number of points that a new one is likely to get.
func (b *block) sizedColumn(name, unit string, points int) *column {
	unit = cmp.Or(unit, "None")
	for i := range *b {
		if c := &(*b)[i]; c.name == name && c.unit == unit {
			return c
		}
	}
	*b = append(*b, column{name, unit, make([]point, 0, points)})
	return &(*b)[len(*b)-1]
}

// at finds or adds the point of a time.
func (c *column) at(time int64) *point {
	i, found := len(c.points), false
	if i > 0 && time <= c.points[i-1].time {
		i, found = slices.BinarySearchFunc(c.points, time, func(p point, t int64) int { return cmp.Compare(p.time, t) })
	}
	if !found {
		c.points = slices.Insert(c.points, i, point{time: time})
	}
	return &c.points[i]
}

// add merges s into the point of a time, and returns by how much the column grew.
func (c *column) add(time int64, s Stats) int {
	points := len(c.points)
	p := c.at(time)
	bins := len(p.bins)
	p.Merge(s)
	return (len(c.points)-points)*pointSize + (len(p.bins)-bins)*binSize
}

func (b *block) merge(columns ...column) {
	for _, from := range columns {
		to := b.column(from.name, from.unit)
		to.points = slices.Grow(to.points, len(from.points))
		for _, p := range from.points {
			to.add(p.time, p.Stats)
		}
	}
}

// span returns the times of the first and last points.
func (b block) span() (first, last int64) {
	first = math.MaxInt64
	for _, c := range b {
		first, last = min(first, c.points[0].time), max(last, c.points[len(c.points)-1].time)
	}
	return first, last
}

func (b block) size() (n int) {
	for _, c := range b {
		n += columnSize + len(c.points)*pointSize
		for i := range c.points {
			n += len(c.points[i].bins) * binSize
		}
	}
	return n
}

// encode gives each column a length, so that a query decodes only its own.
func (b block) encode() []byte {
	e, scratch := make(encoder, 0, 256).count(blockVersion), encoder(nil)
	for _, c := range b {
		scratch = scratch[:0].points(c.points)
		e = e.text(c.name).text(c.unit).bytes(scratch)
	}
	return e
}

// points writes each field as a list. A point's shape is 0 if its count and minimum say all, and else 1 plus the number
// of its bins.
func (e encoder) points(points []point) encoder {
	n := len(points)
	var integers [2][fewPoints]int64
	var floats [2][fewPoints]float64
	intervals, shapes := sized(integers[0][:], n), sized(integers[1][:], n)
	counts, minima := sized(floats[0][:], n), sized(floats[1][:], n)
	var maxima, sums, binCounts []float64
	var binIndexes []int64
	for i, p := range points {
		intervals[i], counts[i], minima[i] = p.time-points[max(i-1, 0)].time, p.Count, p.Min
		if p.Min == p.Max && p.Sum == p.Min*p.Count {
			continue
		}
		shapes[i], maxima, sums = int64(1+len(p.bins)), append(maxima, p.Max), append(sums, p.Sum)
		for _, b := range p.bins {
			binIndexes, binCounts = append(binIndexes, b.index), append(binCounts, b.count)
		}
	}
	return e.count(n).integer(points[0].time).integers(intervals[1:]).integers(shapes).floats(counts).floats(minima).
		floats(maxima).floats(sums).integers(binIndexes).floats(binCounts)
}

// decodeBlock returns the columns of one metric, or all for "". No data is an empty block.
func decodeBlock(data []byte, only string) (b block, err error) {
	if len(data) == 0 {
		return nil, nil
	}
	d, allowed := decoder{rest: data}, maxBlock
	d.require(d.count(blockVersion) == blockVersion)
	for d.more() {
		name, unit, content := d.bytes(), d.bytes(), decoder{rest: d.bytes()}
		if only == "" || only == string(name) {
			b = append(b, column{string(name), string(unit), content.points(&allowed)})
			d.require(content.err == nil && !content.more())
		}
	}
	if d.err != nil {
		return nil, d.err
	}
	return b, nil
}

func (d *decoder) points(allowed *int) []point {
	n, time := d.count(*allowed/pointSize), d.integer()
	if !d.require(n > 0) {
		return nil
	}
	intervals, shapes := append(d.integers(n-1), 1), d.integers(n)
	var spread, bins int
	for _, shape := range shapes {
		if d.require(shape >= 0 && shape <= 1+maxBins) && shape > 0 {
			spread, bins = spread+1, bins+int(shape)-1
		}
	}
	if *allowed -= n*pointSize + bins*binSize; !d.require(*allowed >= 0) {
		return nil
	}
	counts, minima, maxima, sums := d.floats(n), d.floats(n), d.floats(spread), d.floats(spread)
	binIndexes, binCounts := d.integers(bins), d.floats(bins)
	points := make([]point, n)
	for i, shape := range shapes {
		p := point{time, Stats{Count: counts[i], Sum: minima[i] * counts[i], Min: minima[i], Max: minima[i]}}
		if shape > 0 {
			p.Max, p.Sum, p.bins = maxima[0], sums[0], slices.Grow(p.bins, int(shape-1))
			for k := range shape - 1 {
				d.require(binIndexes[k] >= 0 && binIndexes[k] <= maxBinIndex)
				p.bins = append(p.bins, bin{binIndexes[k], binCounts[k]})
			}
			maxima, sums, binIndexes, binCounts = maxima[1:], sums[1:], binIndexes[shape-1:], binCounts[shape-1:]
		}
		if !d.require(p.valid() && time >= 0 && intervals[i] > 0) {
			return nil
		}
		points[i], time = p, time+intervals[i]
	}
	return points
}
