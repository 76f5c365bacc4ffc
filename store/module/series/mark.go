package series

import (
	"crypto/sha256"
	"slices"
)

const resendMinutes = 64 // the bits in a mark

// A mark records which minutes a source has reported: bit n stands for the minute n before Newest.
type mark struct {
	Newest int64  `json:"n"`
	Bits   uint64 `json:"b"`
}

// add records a minute, and reports whether it is new.
func (m *mark) add(minute int64) bool {
	if minute > m.Newest {
		m.Newest, m.Bits = minute, m.Bits<<(minute-m.Newest)
	}
	before := m.Bits
	m.Bits |= 1 << (m.Newest - minute)
	return m.Bits != before
}

// A sourceID is a hash of a source. Tenants choose parts of some, and must not be able to find another's.
type sourceID [12]byte

func hashSource(source string) sourceID {
	sum := sha256.Sum256(append(make([]byte, 0, 128), source...))
	return sourceID(sum[:len(sourceID{})])
}

type marks map[sourceID]mark

// A markGroup is the stored form of equal marks. Nearly all sources have reported the same minutes.
type markGroup struct {
	mark
	Sources []byte `json:"s"` // their IDs
}

// groups forgets the sources that have not reported since a minute, and returns the others.
func (all marks) groups(since int64) []markGroup {
	counts := map[mark]int{}
	for id, m := range all {
		if m.Newest < since {
			delete(all, id)
		} else {
			counts[m]++
		}
	}
	groups, index := make([]markGroup, 0, len(counts)), make(map[mark]int, len(counts))
	for m, count := range counts {
		index[m], groups = len(groups), append(groups, markGroup{m, make([]byte, 0, count*len(sourceID{}))})
	}
	for id, m := range all {
		g := &groups[index[m]]
		g.Sources = append(g.Sources, id[:]...)
	}
	return groups
}

// takeMarks removes the marks from a state that was read.
func (st *state) takeMarks() marks {
	all := marks{}
	for source, m := range st.Marks {
		all[hashSource(source)] = m
	}
	for _, g := range st.MarkGroups {
		for id := range slices.Chunk(g.Sources, len(sourceID{})) {
			if len(id) == len(sourceID{}) {
				all[sourceID(id)] = g.mark
			}
		}
	}
	st.Marks, st.MarkGroups = nil, nil
	return all
}
