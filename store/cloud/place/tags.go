package place

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"go.starlark.net/starlark"

	"eucad/store/base/clock"
	"eucad/store/cloud"
)

// LifetimeTag is the tag in which a tenant says how long an instance is expected to run. Only policies read it.
const LifetimeTag = "eucad:lifetime"

// Tags returns the tags of an instance. It may read the store, so policies call it only when they must. It is nil
// where there is no instance, as for the slot of a reservation.
type Tags func() ([]cloud.Tag, error)

// tagAttrs holds the attributes tags and lifetime_hint from their first use.
type tagAttrs struct {
	tags *starlark.Dict
	hint starlark.Value
}

func (a *tagAttrs) attr(name string, read Tags) (_ starlark.Value, err error) {
	if a.tags == nil {
		var all []cloud.Tag
		if read != nil {
			if all, err = read(); err != nil {
				return nil, fmt.Errorf("read the tags: %w", err)
			}
		}
		a.tags, a.hint = starlark.NewDict(len(all)), starlark.None
		byKey := func(a, b cloud.Tag) int { return strings.Compare(a.Key, b.Key) }
		for _, t := range slices.SortedStableFunc(slices.Values(all), byKey) {
			_ = a.tags.SetKey(starlark.String(t.Key), starlark.String(t.Value)) // a new dict accepts any string
			if t.Key == LifetimeTag {
				a.hint = lifetimeHint(t.Value)
			}
		}
		a.tags.Freeze()
	}
	if name == "tags" {
		return a.tags, nil
	}
	return a.hint, nil
}

// lifetimeHint returns seconds, or None for a bad value: a tenant's mistake must not make the policy fail.
func lifetimeHint(text string) starlark.Value {
	seconds, err := strconv.ParseFloat(text, 64)
	if err != nil {
		d, err := clock.ParseDuration(text)
		if err != nil {
			return starlark.None
		}
		seconds = d.Seconds()
	}
	if !(seconds >= 0 && seconds <= math.MaxInt64/1e9) { // also NaN
		return starlark.None
	}
	return starlark.Float(seconds)
}
