package usage

import (
	"cmp"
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

	History History

	Occupants  map[string]int64 // number of instances, by reservation or Dedicated Host
	SpotPrices map[SpotPool]float64

	booked map[Day]*Sheet
	spot   map[SpotPool]map[string]bool // see spotItems
}

// An Item is a resource as a Ledger has it.
type Item struct {
	Account string
	Kind    Kind
	N       int64
	Tags    Tags
	Since   int64 // by the meter: what was before is booked

	In      string // as in Event
	Missing int64  // as in Health
	Cause   string
	Start   *Start // of a pending instance

	Available []Span // the latest that are booked as such, oldest first; see noteStall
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
		for _, it := range l.Items {
			it.Available = nil // a stall would be booked in other hours than they were
		}
	}
	l.Now = m
}

// Note takes an event that happens now.
func (l *Ledger) Note(e Event) {
	l.History.Note(l, e)
	it := l.Items[e.ID]
	if it == nil {
		it = &Item{Account: e.Account}
	}
	switch e.Op {
	case Takes:
		l.book(e.Account, Series{e.Kind, it.Tags}, l.Now.Wall, float64(e.N))
		return
	case Priced:
		l.setSpotPrice(SpotPool{e.Zone, e.Type}, e.Price)
		return
	case Refused:
		l.noteRefusal(e)
		return
	case Stalled:
		l.noteStall(e)
		return
	}
	l.settle(e.ID, it, false)
	switch e.Op {
	case Holds:
		l.occupy(it, e.In)
		l.noteHealth(it, e)
		it.Kind, it.N = e.Kind, e.N
		l.indexSpot(e.ID, it)
	case Tagged, Untagged:
		it.Tags = it.Tags.with(e)
	case Deleted:
		l.remove(e.ID, it)
		if e.ID == "" {
			l.settleAll(false)
			for id, it := range l.Items {
				if it.Account == e.Account {
					l.remove(id, it)
				}
			}
		}
		return
	}
	if l.Items == nil {
		l.Items = map[string]*Item{}
	}
	l.Items[e.ID] = it
}

func (l *Ledger) remove(id string, it *Item) {
	l.occupy(it, "")
	delete(l.Items, id)
}

// Close books all that was used until now, and returns what was booked since the last Close.
func (l *Ledger) Close() map[Day]*Sheet {
	l.settleAll(false)
	booked := l.booked
	l.booked = nil
	return booked
}

func (l *Ledger) settleAll(away bool) {
	for id, it := range l.Items {
		l.settle(id, it, away)
	}
}

// settle books what an item has used until now. While the front end is away only instances and borrowed
// nodes change.
func (l *Ledger) settle(id string, it *Item, away bool) {
	s := Series{it.Kind, it.Tags}
	s.Unsure = s.Unsure || away && (s.What == Instance || s.What == BorrowedNode)
	for from := l.Now.Wall - (l.Now.At - it.Since); it.N > 0 && from < l.Now.Wall; {
		to := min(from-from%hourMS+hourMS, l.Now.Wall)
		switch {
		case s.reserved():
			l.bookReserved(id, it, from, to)
		case s.runsSpot():
			l.bookSpot(it.Account, s, from, to)
		default:
			l.book(it.Account, s, from, float64(it.N)*float64(to-from))
		}
		l.bookService(id, it, from, to)
		from = to
	}
	it.noteAvailable(l.Now.At)
	it.Since = l.Now.At
}

func (l *Ledger) book(account string, s Series, wall int64, n float64) {
	sheet, hour := l.sheet(account, wall)
	sheet.line(s).Hours[hour] += n
}

// sheet returns the sheet and the hour of the day that a time belongs to.
func (l *Ledger) sheet(account string, wall int64) (_ *Sheet, hour int64) {
	wall = max(wall, 0) // a clock without a battery begins in 1970
	day := Day{account, wall / dayMS}
	if l.booked == nil {
		l.booked = map[Day]*Sheet{}
	}
	if l.booked[day] == nil {
		l.booked[day] = &Sheet{}
	}
	return l.booked[day], wall % dayMS / hourMS
}

// A Day names a Sheet.
type Day struct {
	Account string
	Number  int64 // since 1970, in UTC
}

// Hour returns the start of an hour of the day.
func (d Day) Hour(n int64) time.Time { return time.UnixMilli(d.Number*dayMS + n*hourMS).UTC() }

// DayOf returns the Number of the day that t is in.
func DayOf(t time.Time) int64 { return t.UnixMilli() / dayMS }

// A Sheet is what one account has used on one day.
type Sheet struct {
	Lines   []*Line
	Service map[int64]*Service // by hour of the day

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
	Hours   [24]float64
	Charges map[int64]float64 // by hour of the day, if the Series is Quoted
}

func (l *Line) charge(hour int64, amount float64) {
	if l.Charges == nil {
		l.Charges = map[int64]float64{}
	}
	l.Charges[hour] += amount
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
		for hour, amount := range m.Charges {
			l.charge(hour, amount)
		}
	}
	for hour, s := range more.Service {
		h.service(hour).add(s)
	}
	// Lines with the same tags side by side pack to less.
	slices.SortFunc(h.Lines, func(a, b *Line) int { return cmp.Compare(a.Tags, b.Tags) })
}
