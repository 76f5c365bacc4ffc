package metered

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"go.starlark.net/lib/time"
	"go.starlark.net/starlark"
)

const (
	maxStateKeys  = 10_000
	maxStateEntry = 1 << 10 // bytes of a key and its value; an assignment has no guard, so it must be cheap
)

// A state is the mapping that a Module keeps between calls. It holds only copies of immutable values. Its size is
// therefore known at each assignment, it keeps no argument of a call alive, and a long call blocks no other.
type state struct {
	mu      sync.Mutex
	entries starlark.Dict
}

var (
	_ starlark.HasSetKey = (*state)(nil)
	_ starlark.HasAttrs  = (*state)(nil)
)

func (s *state) String() string        { return "<state>" }
func (s *state) Type() string          { return "state" }
func (s *state) Freeze()               {}
func (s *state) Hash() (uint32, error) { return 0, errors.New("unhashable type: state") }
func (s *state) AttrNames() []string {
	return []string{"clear", "get", "items", "keys", "pop", "values"}
}

// Truth reports whether there is an entry.
func (s *state) Truth() starlark.Bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.entries.Truth()
}

// Attr returns one of the methods of a dict that add nothing to it.
func (s *state) Attr(name string) (starlark.Value, error) {
	if !slices.Contains(s.AttrNames(), name) {
		return nil, nil
	}
	method, err := s.entries.Attr(name)
	return newBuiltin(name, func(m *Meter, a arguments) (starlark.Value, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		return m.call(method, a)
	}), err
}

// Get implements state[key] and key in state.
func (s *state) Get(key starlark.Value) (starlark.Value, bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.entries.Get(key)
}

// SetKey implements state[key] = value.
func (s *state) SetKey(key, value starlark.Value) (err error) {
	budget := maxStateEntry
	if key, err = detach(key, &budget); err != nil {
		return err
	}
	if value, err = detach(value, &budget); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, found, _ := s.entries.Get(key); !found && s.entries.Len() >= maxStateKeys {
		return fmt.Errorf("state is full: the limit is %d keys; remove some with state.pop", maxStateKeys)
	}
	return s.entries.SetKey(key, value)
}

// detach copies v, which may be a slice of a much larger value, and subtracts its size from budget.
func detach(v starlark.Value, budget *int) (_ starlark.Value, err error) {
	*budget -= slotSize
	switch v := v.(type) {
	case starlark.String:
		*budget -= len(v)
	case starlark.Int:
		*budget -= bitLen(v) / 64 * 8
	case starlark.NoneType, starlark.Bool, starlark.Float, starlark.Tuple, time.Time, time.Duration:
	default:
		return nil, fmt.Errorf("state cannot hold a %s; use numbers, strings, times or tuples of them", v.Type())
	}
	if *budget < 0 {
		return nil, fmt.Errorf("a key of state and its value can have at most %d bytes", maxStateEntry)
	}
	switch v := v.(type) {
	case starlark.String:
		return starlark.String(strings.Clone(string(v))), nil
	case starlark.Tuple:
		var copied starlark.Tuple
		for _, e := range v {
			if e, err = detach(e, budget); err != nil {
				return nil, err
			}
			copied = append(copied, e)
		}
		return copied, nil
	}
	return v, nil
}
