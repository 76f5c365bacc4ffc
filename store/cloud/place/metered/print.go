package metered

import (
	"strings"

	"go.starlark.net/starlark"
)

// maxPrinted is the length in bytes at which print cuts its text.
const maxPrinted = 1000

// A Printer gets each call of print, with its line in the file. To drop it cheaply, it does not call text.
type Printer func(line int, text func() string)

// print is free and never fails, so that adding it to a file changes no outcome.
func (m *Meter) print(a arguments) {
	if m.Print == nil {
		return
	}
	line := 0
	for depth := 0; line == 0 && depth < m.thread.CallStackDepth(); depth++ {
		line = int(m.thread.CallFrame(depth).Pos.Line) // guards have none
	}
	m.Print(line, func() string {
		separator, ok := starlark.AsString(*a.find(len(a.positional), "sep"))
		if !ok {
			separator = " "
		}
		var e excerpt
		e.join(a.positional, "", separator, "", func(v starlark.Value) {
			if s, ok := v.(starlark.String); ok {
				e.write(string(s))
			} else {
				e.value(v)
			}
		})
		if e.full() {
			return strings.ToValidUTF8(string(e[:maxPrinted]), "") + "..."
		}
		return string(e)
	})
}

// An excerpt is the start of a text. Unlike Value.String, it costs no more for a huge value than for a small one.
type excerpt []byte

func (e *excerpt) full() bool { return len(*e) > maxPrinted }

func (e *excerpt) write(s string) { *e = append(*e, s[:min(len(s), maxPrinted+1-len(*e))]...) }

func (e *excerpt) join(all starlark.Iterable, start, separator, end string, write func(starlark.Value)) {
	e.write(start)
	before := ""
	for v := range starlark.Elements(all) {
		if e.write(before); e.full() {
			return
		}
		write(v)
		before = separator
	}
	e.write(end)
}

func (e *excerpt) value(v starlark.Value) {
	switch v := v.(type) {
	case starlark.String:
		e.write(v[:min(len(v), maxPrinted)].String())
	case starlark.Bytes:
		e.write(v[:min(len(v), maxPrinted)].String())
	case *starlark.List:
		e.join(v, "[", ", ", "]", e.value)
	case starlark.Tuple:
		end := ")"
		if len(v) == 1 {
			end = ",)"
		}
		e.join(v, "(", ", ", end, e.value)
	case *starlark.Dict:
		e.join(v, "{", ", ", "}", func(key starlark.Value) {
			e.value(key)
			if e.write(": "); e.full() {
				return
			}
			if value, found, _ := v.Get(key); found {
				e.value(value)
			}
		})
	case starlark.Iterable: // a range, or a view of a string
		e.join(v, v.Type()+"[", ", ", "]", e.value)
	case *state:
		v.mu.Lock()
		defer v.mu.Unlock()
		e.value(&v.entries)
	default:
		e.write(v.String())
	}
}
