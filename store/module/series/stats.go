package series

import (
	"cmp"
	"math"
	"slices"
)

// MaxValue limits the magnitude of values and counts, as at AWS. Their sums and products therefore stay finite.
const MaxValue = 0x1p360

// maxBins is enough for eight powers of ten. A histogram that needs more becomes coarser.
const maxBins = 3000

// Stats summarize observations. Those of a literal have no percentiles, unless Min equals Max.
type Stats struct {
	Count, Sum, Min, Max float64

	bins []bin // sorted
}

// A bin counts the observations that round to its value.
type bin struct {
	index int64
	count float64
}

// Value returns the Stats of one observation.
func Value(v float64) Stats { return Stats{Count: 1, Sum: v, Min: v, Max: v} }

// Observe adds so many observations of a value. Afterwards, the caller may set more exact Sum, Min and Max.
func (s *Stats) Observe(value, count float64) {
	s.Merge(Stats{count, value * count, value, value, []bin{{binIndex(value), count}}})
}

// Merge adds the observations of o. Copies of s become invalid.
func (s *Stats) Merge(o Stats) {
	switch {
	case o.Count == 0:
		return
	case s.Count == 0:
		*s = Stats{o.Count, o.Sum, o.Min, o.Max, append([]bin(nil), o.bins...)}
		return
	case !s.hasPercentiles() || !o.hasPercentiles():
		s.bins = nil
	case s.bins != nil || o.bins != nil || s.Min != o.Min:
		s.bins = s.histogram()
		for _, b := range o.histogram() {
			s.addBin(b)
		}
		s.coarsen()
	}
	s.addTotals(o)
}

func (s *Stats) addTotals(o Stats) {
	s.Count, s.Sum, s.Min, s.Max = s.Count+o.Count, s.Sum+o.Sum, min(s.Min, o.Min), max(s.Max, o.Max)
}

// valid reports whether s has observations, and is safe to compute with.
func (s *Stats) valid() bool {
	return s.Count > 0 && s.Min <= s.Max && max(-s.Min, s.Max) <= MaxValue && max(s.Count, math.Abs(s.Sum)) < 0x1p800
}

// hasPercentiles is false after a statistic set or a negative value, as at AWS.
func (s *Stats) hasPercentiles() bool { return s.Min >= 0 && (s.bins != nil || s.Min == s.Max) }

func (s *Stats) histogram() []bin {
	if s.bins == nil {
		return []bin{{binIndex(s.Min), s.Count}}
	}
	return s.bins
}

func (s *Stats) addBin(b bin) {
	i, found := slices.BinarySearchFunc(s.bins, b.index, func(b bin, i int64) int { return cmp.Compare(b.index, i) })
	if found {
		s.bins[i].count += b.count
	} else {
		s.bins = slices.Insert(s.bins, i, b)
	}
}

func (s *Stats) coarsen() {
	for step := int64(5); len(s.bins) > maxBins; step *= 2 {
		fine := s.bins
		s.bins = nil
		for _, b := range fine {
			s.addBin(bin{(b.index + step/2) / step * step, b.count})
		}
	}
}

// Each power of ten has the bins 100, 101 … 200, 202 … 500, 505 … 995, which keep the error within 0.5 %. Unlike
// logarithmic bins, they also keep round numbers exact. The first bin is for zero.
const (
	binsPerPower = 350
	leastPower   = -112
	maxBinIndex  = 2 * -leastPower * binsPerPower
)

func binIndex(v float64) int64 {
	if !(v >= 1/MaxValue && v <= MaxValue) {
		return 0
	}
	power := int(math.Floor(math.Log10(v))) - 2
	digits := v / math.Pow10(power)
	return int64((power-leastPower)*binsPerPower) + int64(math.Round(min(digits-100, digits/2, digits/5+150)))
}

func (b bin) value() float64 {
	power, n := int(b.index/binsPerPower)+leastPower, float64(b.index%binsPerPower)
	switch digits := max(n+100, n*2, (n-150)*5); {
	case b.index == 0:
		return 0
	case power < 0: // negative powers of ten are not exact
		return digits / math.Pow10(-power)
	default:
		return digits * math.Pow10(power)
	}
}
