package metered

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"

	"go.starlark.net/starlark"
	"go.starlark.net/starlarkstruct"
)

// A lockedSource serves the concurrent calls of one Module.
type lockedSource struct {
	mu     sync.Mutex
	source rand.Source
}

// Uint64 implements rand.Source.
func (s *lockedSource) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.source.Uint64()
}

// random implements a part of Python's module of that name.
type random struct{ *rand.Rand }

func newRandom(seed uint64) starlark.Value {
	var key [32]byte
	binary.LittleEndian.PutUint64(key[:], seed)
	r := random{rand.New(&lockedSource{source: rand.NewChaCha8(key)})}
	return &starlarkstruct.Module{Name: "random", Members: starlark.StringDict{
		"choice": newBuiltin("choice", r.choice), "randint": newBuiltin("randint", r.randint),
		"random": newBuiltin("random", r.random), "sample": newBuiltin("sample", r.sample),
	}}
}

func (r random) random(_ *Meter, a arguments) (starlark.Value, error) {
	return starlark.Float(r.Float64()), a.unpack("random")
}

func (r random) randint(_ *Meter, a arguments) (starlark.Value, error) {
	var low, high int64
	if err := a.unpack("randint", "a", &low, "b", &high); err != nil {
		return nil, err
	}
	count := high - low + 1
	if high < low || count <= 0 {
		return nil, fmt.Errorf("randint: the range from %d to %d is empty or too large", low, high)
	}
	return starlark.MakeInt64(low + r.Int64N(count)), nil
}

func (r random) choice(_ *Meter, a arguments) (starlark.Value, error) {
	all, ok := a.at(0).(starlark.Indexable)
	if !ok || all.Len() == 0 || len(a.positional)+len(a.named) != 1 {
		return nil, errors.New("choice: want one sequence that is not empty")
	}
	return all.Index(r.IntN(all.Len())), nil
}

// sample does the first k steps of a Fisher-Yates shuffle, without copying the sequence.
func (r random) sample(m *Meter, a arguments) (starlark.Value, error) {
	var population starlark.Value
	var k int
	if err := a.unpack("sample", "population", &population, "k", &k); err != nil {
		return nil, err
	}
	all, ok := population.(starlark.Indexable)
	if !ok || k < 0 || k > all.Len() {
		return nil, errors.New("sample: want a sequence, and a count from 0 to its length")
	}
	m.allocate(k, entrySize)
	picked := make([]starlark.Value, k)
	offset := map[int]int{} // position i holds element i + offset[i]
	for i := range picked {
		j := i + r.IntN(all.Len()-i)
		picked[i] = all.Index(j + offset[j])
		offset[j] = i + offset[i] - j
	}
	return starlark.NewList(picked), nil
}
