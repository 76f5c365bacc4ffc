package series

import (
	"encoding/binary"
	"errors"
	"math"
)

var errDamaged = errors.New("the stored metric data is damaged")

// An encoder appends values to its bytes. Lists of numbers do not record their length.
type encoder []byte

func (e encoder) count(n int) encoder     { return binary.AppendUvarint(e, uint64(n)) }
func (e encoder) integer(n int64) encoder { return binary.AppendVarint(e, n) }
func (e encoder) text(s string) encoder   { return append(e.count(len(s)), s...) }
func (e encoder) bytes(b []byte) encoder  { return append(e.count(len(b)), b...) }

func (e encoder) dimensions(all []Dimension) encoder {
	e = e.count(len(all))
	for _, d := range all {
		e = e.text(d.Name).text(d.Value)
	}
	return e
}

// integers writes the difference of each value from the one before it. A zero is followed by how often it repeats.
func (e encoder) integers(values []int64) encoder {
	var last int64
	for i := 0; i < len(values); i++ {
		if e = e.integer(values[i] - last); values[i] == last {
			start := i
			for i+1 < len(values) && values[i+1] == last {
				i++
			}
			e = e.count(i - start)
		}
		last = values[i]
	}
	return e
}

// fewPoints is the length up to which a column is encoded on the stack. Nearly all new ones are that short.
const fewPoints = 32

// sized returns n zeros, in space if they fit.
func sized[T any](space []T, n int) []T {
	if n <= len(space) {
		return space[:n]
	}
	return make([]T, n)
}

// rawFloats is the number of decimals that stands for eight plain bytes.
const rawFloats = 13

// floats writes values exactly. Most measurements have few decimals, and XOR compression does poorly on those. So each
// value is an integer over a common power of ten, and a correction of its last bits, which sums need.
func (e encoder) floats(values []float64) encoder {
	if len(values) == 0 {
		return e
	}
	decimals := 0
	for _, v := range values {
		for ; decimals < rawFloats; decimals++ {
			if _, correction := toDecimal(v, decimals); correction > -32 && correction < 32 {
				break
			}
		}
	}
	if e = e.count(decimals); decimals == rawFloats {
		for _, v := range values {
			e = binary.LittleEndian.AppendUint64(e, math.Float64bits(v))
		}
		return e
	}
	var space [2 * fewPoints]int64
	parts := sized(space[:], 2*len(values))
	for i, v := range values {
		parts[i], parts[len(values)+i] = toDecimal(v, decimals)
	}
	return e.integers(parts[:len(values)]).integers(parts[len(values):])
}

func toDecimal(v float64, decimals int) (scaled, correction int64) {
	if f := math.Round(v * math.Pow10(decimals)); math.Abs(f) < 1<<62 {
		scaled = int64(f)
	}
	return scaled, int64(math.Float64bits(v) - math.Float64bits(fromDecimal(scaled, 0, decimals)))
}

func fromDecimal(scaled, correction int64, decimals int) float64 {
	return math.Float64frombits(math.Float64bits(float64(scaled)/math.Pow10(decimals)) + uint64(correction))
}

// A decoder reads what an encoder wrote. After an error it returns zeros.
type decoder struct {
	rest []byte
	err  error
}

func (d *decoder) require(condition bool) bool {
	if !condition {
		d.rest, d.err = nil, errDamaged
	}
	return d.err == nil
}

func (d *decoder) more() bool { return len(d.rest) > 0 }

func (d *decoder) take(n int) (b []byte) {
	if d.require(n <= len(d.rest)) {
		b, d.rest = d.rest[:n], d.rest[n:]
	}
	return b
}

func (d *decoder) count(limit int) int {
	v, size := binary.Uvarint(d.rest)
	if !d.require(size > 0 && v <= uint64(limit)) {
		return 0
	}
	d.rest = d.rest[size:]
	return int(v)
}

func (d *decoder) integer() int64 {
	v, size := binary.Varint(d.rest)
	if d.require(size > 0) {
		d.rest = d.rest[size:]
	}
	return v
}

func (d *decoder) bytes() []byte { return d.take(d.count(len(d.rest))) }
func (d *decoder) text() string  { return string(d.bytes()) }

func (d *decoder) dimensions() (all []Dimension) {
	for range d.count(len(d.rest)) {
		all = append(all, Dimension{Name: d.text(), Value: d.text()})
	}
	return all
}

func (d *decoder) integers(n int) []int64 {
	values := make([]int64, n)
	var last int64
	for i := 0; i < n && d.err == nil; {
		change, end := d.integer(), i+1
		if last += change; change == 0 {
			end += d.count(n - end)
		}
		for ; i < end; i++ {
			values[i] = last
		}
	}
	return values
}

func (d *decoder) floats(n int) []float64 {
	if n == 0 {
		return nil
	}
	values, decimals := make([]float64, n), d.count(rawFloats)
	if decimals == rawFloats {
		raw := d.take(8 * n)
		for i := range len(raw) / 8 {
			values[i] = math.Float64frombits(binary.LittleEndian.Uint64(raw[8*i:]))
		}
		return values
	}
	scaled, corrections := d.integers(n), d.integers(n)
	for i := range values {
		values[i] = fromDecimal(scaled[i], corrections[i], decimals)
	}
	return values
}
