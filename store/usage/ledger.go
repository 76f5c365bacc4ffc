package usage

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"
)

// A Ledger knows what is in use, and books it as time passes. The zero value is that of a cloud
// without anything.
type Ledger struct {
	Now   Moment
	Items map[string]*Item // by id

	booked map[Day]*Sheet
}

// An Item is a resource as a Ledger has it.
type Item struct {
	Account string
	Kind    Kind
	N       int64
	Tags    Tags
	Since   int64 // by the meter: what was before is booked
}

// Tags are those of a resource, as one text: a URL's query, which has its keys in order.
type Tags string

// Values returns the tags.
func (t Tags) Values() url.Values {
	v, _ := url.ParseQuery(string(t)) // as with wrote it
	return v
}

// itemTagsMost bounds, in bytes, the Tags of a resource: whoever tags must not outrun the ledger.
const itemTagsMost = 2 << 10

// with returns the tags after an event. One that has no room is left out.
func (t Tags) with(e Event) Tags {
	key, value := url.QueryEscape(e.Key)+"=", url.QueryEscape(e.Value)
	all := slices.DeleteFunc(strings.Split(string(t), "&"),
		func(s string) bool { return s == "" || strings.HasPrefix(s, key) })
	if e.Op == Tagged && len(strings.Join(all, "&"))+len(key)+len(value) < itemTagsMost {
		at, _ := slices.BinarySearch(all, key)
		all = slices.Insert(all, at, key+value)
	}
	return Tags(strings.Join(all, "&"))
}

// Pass has time pass until m.
func (l *Ledger) Pass(m Moment) {
	if m.Away > 0 {
		l.settleAll(false)
		l.Now.At += m.Away
		l.Now.Wall += m.Away
		l.settleAll(true)
	}
	if m.SetSince(l.Now) {
		l.settleAll(false)
	}
	l.Now = m
}

// Note takes an event that happens now.
func (l *Ledger) Note(e Event) {
	it := cmp.Or(l.Items[e.ID], &Item{Account: e.Account})
	if e.Op == Takes {
		l.book(e.Account, Series{e.Kind, it.Tags}, l.Now.Wall, float64(e.N))
		return
	}
	l.settle(it, false)
	switch e.Op {
	case Holds:
		it.Kind, it.N = e.Kind, e.N
	case Tagged, Untagged:
		it.Tags = it.Tags.with(e)
	case Deleted:
		if delete(l.Items, e.ID); e.ID == "" {
			l.settleAll(false)
			maps.DeleteFunc(l.Items, func(_ string, it *Item) bool { return it.Account == e.Account })
		}
		return
	}
	if l.Items == nil {
		l.Items = map[string]*Item{}
	}
	l.Items[e.ID] = it
}

// Close books all that was used until now, and returns what was booked since the last Close.
func (l *Ledger) Close() map[Day]*Sheet {
	l.settleAll(false)
	booked := l.booked
	l.booked = nil
	return booked
}

func (l *Ledger) settleAll(away bool) {
	for _, it := range l.Items {
		l.settle(it, away)
	}
}

// settle books what an item has used until now. While the front end is away only instances change.
func (l *Ledger) settle(it *Item, away bool) {
	s := Series{it.Kind, it.Tags}
	s.Unsure = s.Unsure || away && s.What == Instance
	for from := l.Now.Wall - (l.Now.At - it.Since); it.N > 0 && from < l.Now.Wall; {
		to := min(from-from%hourMS+hourMS, l.Now.Wall)
		l.book(it.Account, s, from, float64(it.N)*float64(to-from))
		from = to
	}
	it.Since = l.Now.At
}

func (l *Ledger) book(account string, s Series, wall int64, n float64) {
	wall = max(wall, 0) // a clock without a battery begins in 1970
	day := Day{account, wall / dayMS}
	if l.booked == nil {
		l.booked = map[Day]*Sheet{}
	}
	if l.booked[day] == nil {
		l.booked[day] = &Sheet{}
	}
	l.booked[day].line(s).Hours[wall%dayMS/hourMS] += n
}

// A Day names a Sheet.
type Day struct {
	Account string
	Number  int64 // since 1970, in UTC
}

// DayOf returns the Number of the day that t is in.
func DayOf(t time.Time) int64 { return t.UnixMilli() / dayMS }

// A Sheet is what one account has used on one day.
type Sheet struct {
	Lines []*Line

	index    map[Series]*Line
	tagBytes int
}

// A Series is what is used by all resources that are alike.
type Series struct {
	Kind
	Tags Tags
}

// A Line is a Series by the hour: the N of its events, times milliseconds where that is held.
type Line struct {
	Series
	Hours [24]float64
}

// tagsMost bounds, in bytes, the tags of a Sheet. What an account uses that changes more of them in a
// day counts as if it had none.
const tagsMost = 16 << 20

func (h *Sheet) line(s Series) *Line {
	if h.index == nil {
		h.index = make(map[Series]*Line, len(h.Lines))
		for _, l := range h.Lines {
			h.index[l.Series] = l
			h.tagBytes += len(l.Tags)
		}
	}
	if h.tagBytes > tagsMost && h.index[s] == nil {
		s.Tags = ""
	}
	l := h.index[s]
	if l == nil {
		l = &Line{Series: s}
		h.index[s], h.Lines = l, append(h.Lines, l)
		h.tagBytes += len(s.Tags)
	}
	return l
}

// Add adds what another sheet of the same day has.
func (h *Sheet) Add(more *Sheet) {
	for _, m := range more.Lines {
		l := h.line(m.Series)
		for hour, n := range m.Hours {
			l.Hours[hour] += n
		}
	}
	// Lines with the same tags side by side pack to less.
	slices.SortFunc(h.Lines, func(a, b *Line) int { return cmp.Compare(a.Tags, b.Tags) })
}
