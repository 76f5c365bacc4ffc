package ui

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/store/base/fold"
	"eucad/store/base/size"
)

// A Value is inline content: a table cell, or the right side of a Detail. The zero Value shows as a dash.
type Value struct {
	Text string
	URL  string
	Mono bool   // in a fixed-width font
	Tone Tone   // makes it a badge, or colours a meter
	Note string // smaller, below the text

	Order    float64 // sorts before Text does
	Keywords string  // not shown, but found by a search

	Meter   bool // a bar that is filled to the fraction Order
	Items   []Value
	Actions []Action
}

// maxShort is the length of the longest text that does not wrap in a table.
const maxShort = 36

// IsLong reports whether any of v's lines is long enough to wrap in a table.
func (v Value) IsLong() bool {
	return len(v.Text) > maxShort || len(v.Note) > maxShort || slices.ContainsFunc(v.Items, Value.IsLong)
}

// A Tone says how good a state is. The text must say so too, because not everybody sees colours.
type Tone string

// The tones.
const (
	Good    Tone = "good"
	Busy    Tone = "busy"
	Warning Tone = "warning"
	Bad     Tone = "bad"
	Neutral Tone = "neutral"
)

// Text returns plain text.
func Text(s string) Value { return Value{Text: s} }

// Textf returns formatted plain text.
// Like Details.Add, it is not inlined.
//
//go:noinline
func Textf(format string, args ...any) Value { return Text(fmt.Sprintf(format, args...)) }

// Mono returns an address, an ARN or other text that people copy.
func Mono(s string) Value { return Value{Text: s, Mono: true} }

// Link returns a link. The caller escapes tenants' text within url.
func Link(text, url string) Value { return Value{Text: text, URL: url} }

// Badge returns a short text in a colour.
func Badge(text string, tone Tone) Value { return Value{Text: text, Tone: tone} }

// State returns a badge for a resource's state as the API names it.
func State(state string) Value {
	switch strings.ToLower(state) {
	case "running", "available", "in-use", "completed", "active", "attached", "associated", "enabled", "ok", "fulfilled",
		"succeeded":
		return Badge(state, Good)
	case "pending", "creating", "stopping", "shutting-down", "deleting", "attaching", "detaching", "open", "scheduled",
		"in-progress":
		return Badge(state, Busy)
	case "error", "failed", "impaired", "blackhole", "lost":
		return Badge(state, Bad)
	}
	return Badge(state, Neutral)
}

// YesNo returns "Yes" or "No".
func YesNo(b bool) Value {
	if b {
		return Text("Yes")
	}
	return Text("No")
}

// Time returns a time in UTC, to the minute.
func Time(t time.Time) Value {
	if t.IsZero() {
		return Value{}
	}
	return Value{Text: t.UTC().Format("2006-01-02 15:04 UTC"), Order: float64(t.UnixMilli())}
}

// Number returns an integer that sorts by its size.
// Like Details.Add, it is not inlined.
//
//go:noinline
func Number(n int64) Value { return Value{Text: strconv.FormatInt(n, 10), Order: float64(n)} }

// Bytes returns a size in binary units.
func Bytes(n int64) Value { return Value{Text: size.Text(n), Order: float64(n)} }

// Meter returns a bar that shows how full something is, and warns when little is left.
func Meter(used, total float64, text string) Value {
	v := Progress(used, total, text)
	switch {
	case v.Order >= 0.95:
		v.Tone = Bad
	case v.Order >= 0.8:
		v.Tone = Warning
	}
	return v
}

// Progress returns a bar that shows how much of a task is done.
func Progress(done, total float64, text string) Value {
	v := Value{Text: text, Meter: true, Tone: Busy}
	if total > 0 {
		v.Order = min(done/total, 1)
	}
	return v
}

// List returns several values, one below the other.
func List(items ...Value) Value { return Value{Items: items} }

// Buttons returns the actions of a row.
func Buttons(actions ...Action) Value { return Value{Actions: actions} }

// Named returns a link to an EC2 resource that shows its name above its ID, or only the ID if it has no name.
func Named(id, name string) Value {
	v := Resource(id)
	if name != "" {
		v.Text, v.Note, v.Mono = name, id, false
	}
	return v
}

// SearchText returns the text by which a search finds values.
func SearchText(values []Value) string {
	var lines []string
	for _, v := range values {
		lines = append(lines, v.Text, v.Note, v.Keywords, SearchText(v.Items))
	}
	return strings.Join(lines, "\n")
}

// Compare orders two values of a column.
func (v *Value) Compare(w *Value) int { return v.SortKey().Compare(w.SortKey()) }

// A SortKey orders the values of a column.
type SortKey struct {
	list  bool // the others are those of its first item
	order float64
	text  string
}

// SortKey returns the key of v.
func (v *Value) SortKey() SortKey {
	if len(v.Items) == 0 {
		return SortKey{false, v.Order, fold.Text(v.Text)}
	}
	k := v.Items[0].SortKey()
	k.list = true
	return k
}

// Compare orders two keys. Lists come after single values.
func (k SortKey) Compare(other SortKey) int {
	switch {
	case k.list == other.list:
		return cmp.Or(cmp.Compare(k.order, other.order), strings.Compare(k.text, other.text))
	case k.list:
		return 1
	}
	return -1
}

// An Action is a button. Make it with page.Request.Action, which knows the user's permissions.
type Action struct {
	Label, URL string
	Style      Style
	Post       bool   // it acts at once, instead of leading to a form
	Disabled   string // why it cannot be used
}

// A Style makes a button stand out.
type Style string

// The styles. A page has at most one Primary button.
const (
	Primary Style = "primary"
	Danger  Style = "danger"
)

// As returns a with a style.
func (a Action) As(s Style) Action {
	a.Style = s
	return a
}

// Immediate returns a as a button that posts to its URL; see page.Mux.Action.
func (a Action) Immediate() Action {
	a.Post = true
	return a
}
