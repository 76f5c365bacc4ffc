package metered

import (
	"iter"
	"math"
	"math/bits"

	"go.starlark.net/starlark"
	"go.starlark.net/starlarkstruct"
)

// Approximate sizes in the interpreter, in bytes.
const (
	slotSize   = 16  // an element of a list or a tuple
	headerSize = 48  // a list or a tuple without its elements
	dictSize   = 512 // an empty dict
	entrySize  = 160 // an entry of a dict, with its share of free buckets
	largeSize  = 320 // a struct, or the largest number
)

// A value's weight is the number of elements that comparing, hashing or printing it visits.
const (
	bytesPerElement = 8  // of a string
	textPerElement  = 32 // bytes when it is printed, at most
	largeWeight     = 20 // of a value that isLarge
)

// isLarge reports whether v is among the largest values that a step can create without a guard.
func isLarge(v starlark.Value) bool {
	switch v := v.(type) {
	case starlark.Int:
		_, fits := v.Int64()
		return !fits
	case starlark.Float:
		return math.Abs(float64(v)) > math.MaxInt64
	case *starlarkstruct.Struct:
		return true
	}
	return false
}

func isContainer(v starlark.Value) bool {
	switch v.(type) {
	case *starlark.List, starlark.Tuple, *starlark.Dict:
		return true
	}
	return false
}

// elementSize returns the size of each element in a copy of v, or 0 if v stores none.
func elementSize(v starlark.Value) int {
	switch v.(type) {
	case starlark.String, starlark.Bytes:
		return 1
	case *starlark.List, starlark.Tuple:
		return slotSize
	}
	return 0
}

// count returns the length of an iterable, and 0 for any other value.
func (m *Meter) count(v starlark.Value) (n int) {
	all, ok := v.(starlark.Iterable)
	if !ok {
		return 0
	}
	if n := starlark.Len(v); n >= 0 {
		return n
	}
	for range starlark.Elements(all) {
		n++
		m.checkOperation(n, 1)
	}
	m.visit(n, 1)
	return n
}

// collect charges for storing the elements of an iterable, with some more bytes for each.
func (m *Meter) collect(v starlark.Value, more int) {
	if !isContainer(v) {
		more += headerSize // its elements have yet to be created
	}
	m.allocate(m.count(v), slotSize+more)
}

// weigh returns the weight of v, and charges for one visit. A part that v has twice counts twice.
func (m *Meter) weigh(v starlark.Value) int {
	w := walk{m: m}
	w.add(v, 0)
	m.visit(w.weight, 1)
	return w.weight
}

type walk struct {
	m      *Meter
	weight int

	// frozen is set to follow Value.Freeze, which enters functions, and each list or dict only once.
	frozen map[starlark.Value]bool
}

func (w *walk) add(v starlark.Value, depth int) {
	if depth > maxDepth {
		w.m.exceed("a value contains itself, or is nested more than %d deep", maxDepth)
	}
	w.weight += 1 + depth/8 // printing looks for each container among its parents
	switch x := v.(type) {
	case starlark.String, starlark.Bytes:
		w.weight += starlark.Len(v) / bytesPerElement
	case starlark.Tuple:
		for _, e := range x {
			w.add(e, depth+1)
		}
	case *starlark.List:
		for i, enter := 0, w.enter(v); enter && i < x.Len(); i++ {
			w.add(x.Index(i), depth+1)
		}
	case *starlark.Dict:
		w.addDict(x, depth+1)
	case *starlark.Function:
		w.weight += len(x.Name()) / bytesPerElement
		for i := 0; w.frozen != nil && i < x.NumParams(); i++ {
			w.add(x.ParamDefault(i), depth+1)
		}
		for i := 0; w.frozen != nil && i < x.NumFreeVars(); i++ {
			_, free := x.FreeVar(i)
			w.add(free, depth+1)
		}
	case *starlark.Builtin:
		if w.frozen != nil {
			w.add(x.Receiver(), depth+1)
		}
	case starlark.Iterable:
		if v.Type() != "range" { // a view of a string
			w.weight += w.m.count(v)
		}
	default:
		if isLarge(v) {
			w.weight += largeWeight
		}
	}
	w.m.checkOperation(w.weight, 1)
}

func (w *walk) enter(v starlark.Value) bool {
	if w.frozen == nil {
		return true
	}
	seen := w.frozen[v]
	w.frozen[v] = true
	return !seen
}

func (w *walk) addDict(d *starlark.Dict, depth int) {
	if !w.enter(d) {
		return
	}
	for _, item := range d.Items() {
		w.add(item[0], depth)
		w.add(item[1], depth)
	}
	if w.frozen == nil {
		w.weight += w.m.hashingCost(d.Len(), starlark.Elements(d))
	}
}

// hashingCost returns the work of filling a dict with n keys. It is quadratic if their hashes collide, as those of
// multiples of a large power of two do.
func (m *Meter) hashingCost(n int, keys iter.Seq[starlark.Value]) (work int) {
	const harmless = 64 // keys in a bucket; chance never gets there, so random hash seeds do not change the result
	buckets := make([]int32, 1<<bits.Len(uint(n/8)))
	for k := range keys {
		weight := m.weigh(k)
		hash, _ := k.Hash() // the operation reports an unhashable key
		chain := &buckets[int(hash)&(len(buckets)-1)]
		*chain++
		work += weight * max(int(*chain)-harmless, 1)
		m.checkOperation(work, 1)
	}
	return work
}

// insert charges for adding a dict's entries, or a sequence of pairs, to a dict.
func (m *Meter) insert(v starlark.Value) {
	if !isContainer(v) { // other iterables have no pairs
		return
	}
	_, isDict := v.(*starlark.Dict)
	m.allocate(starlark.Len(v), entrySize)
	m.visit(m.hashingCost(starlark.Len(v), func(yield func(starlark.Value) bool) {
		for key := range starlark.Elements(v.(starlark.Iterable)) {
			if pair, ok := key.(starlark.Iterable); ok && !isDict {
				for key = range starlark.Elements(pair) {
					break
				}
			}
			if !yield(key) {
				return
			}
		}
	}), 1)
}
