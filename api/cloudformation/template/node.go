package template

import (
	"iter"
	"slices"
	"strconv"
	"strings"
)

type nodeKind uint8

const (
	scalarNode nodeKind = iota
	listNode
	mapNode
)

// A Node is an expression of a template. A function call is a map whose only key is the function's name.
type Node struct {
	kind  nodeKind
	fn    function
	hides int32 // of a map's member, the line of an earlier one with the same key, or 0
	line  int   // of a map's member, the line of its key
	value any   // of a scalar
	keys  []string
	items []*Node        // a list's items, or the values of keys
	index map[string]int // of keys, if there are more than a few
}

// indexFrom is the number of keys from which a hash table beats a scan.
const indexFrom = 12

func newCall(name string, arg *Node) *Node {
	n := &Node{kind: mapNode, line: arg.line}
	n.set(name, arg)
	return n
}

// set adds a member to a map under construction. The last of duplicate keys wins; see Document.CheckNew.
func (n *Node) set(key string, value *Node) {
	if i := n.find(key); i >= 0 {
		n.items[i] = value
		return
	}
	n.keys, n.items = append(n.keys, key), append(n.items, value)
	n.fn = notFunction
	switch {
	case len(n.keys) == 1:
		n.fn = functionNamed(key)
	case n.index != nil:
		n.index[key] = len(n.keys) - 1
	case len(n.keys) == indexFrom:
		n.index = make(map[string]int, 2*indexFrom)
		for i, k := range n.keys {
			n.index[k] = i
		}
	}
}

// add is set for a value that has just been read.
func (n *Node) add(key string, value *Node) {
	if old := n.get(key); old != nil {
		value.hides = int32(old.line)
	}
	n.set(key, value)
}

func (n *Node) find(key string) int {
	if n.index == nil {
		return slices.Index(n.keys, key)
	}
	if i, ok := n.index[key]; ok {
		return i
	}
	return -1
}

// get returns a map's member, even if the map looks like a call.
func (n *Node) get(key string) *Node {
	if n != nil {
		if i := n.find(key); i >= 0 {
			return n.items[i]
		}
	}
	return nil
}

// Member returns a member of a map. It returns nil if n is nil, is not a plain map or lacks the key.
func (n *Node) Member(key string) *Node {
	if n.isCall() {
		return nil
	}
	return n.get(key)
}

// LineOf returns the line of the deepest part of the path that exists as written, or 0 if n is nil.
// The path consists of map keys and decimal list indexes.
func (n *Node) LineOf(path ...string) int {
	if n == nil {
		return 0
	}
	for _, step := range path {
		next := n.Member(step)
		if n.kind == listNode {
			if i, err := strconv.Atoi(step); err == nil && i >= 0 && i < len(n.items) {
				next = n.items[i]
			}
		}
		if next == nil {
			break
		}
		n = next
	}
	return n.line
}

func (n *Node) members() iter.Seq2[string, *Node] {
	return func(yield func(string, *Node) bool) {
		if n == nil {
			return
		}
		for i, key := range n.keys {
			if !yield(key, n.items[i]) {
				return
			}
		}
	}
}

func (n *Node) isMap() bool  { return n != nil && n.kind == mapNode }
func (n *Node) isList() bool { return n != nil && n.kind == listNode }
func (n *Node) isCall() bool { return n != nil && n.fn != notFunction }
func (n *Node) isNull() bool { return n == nil || n.kind == scalarNode && n.value == nil }

func (n *Node) isText() bool { return n != nil && n.value != nil }

// mayBeText and mayBeList report whether evaluation could give a value of that type.
func (n *Node) mayBeText() bool { return n.isText() || n.isCall() }
func (n *Node) mayBeList() bool { return n.isList() || n.isCall() }

// text returns a scalar as a string, and "" for anything else.
func (n *Node) text() string {
	if n == nil {
		return ""
	}
	s, _ := Text(n.value)
	return s
}

// arg returns the argument of a call.
func (n *Node) arg() *Node { return n.items[0] }

// oneOrMany returns the items of a list, or else n alone.
func (n *Node) oneOrMany() []*Node {
	switch {
	case n == nil:
		return nil
	case n.kind == listNode:
		return n.items
	}
	return []*Node{n}
}

// literal returns the value of n without evaluating functions.
func (n *Node) literal() any {
	switch {
	case n == nil:
		return nil
	case n.kind == listNode:
		list := make([]any, len(n.items))
		for i, item := range n.items {
			list[i] = item.literal()
		}
		return list
	case n.kind == mapNode:
		m := make(map[string]any, len(n.keys))
		for key, item := range n.members() {
			m[key] = item.literal()
		}
		return m
	}
	return n.value
}

// size is what n counts against the limits.
func (n *Node) size() int {
	size := valueCost + len(n.text())
	for _, key := range n.keys {
		size += len(key)
	}
	for _, item := range n.items {
		size += item.size()
	}
	return size
}

func isAlphanumeric(r rune) bool {
	return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9'
}

// consistsOf reports whether s is not empty and has only ASCII letters, digits and characters of extra.
func consistsOf(s, extra string) bool {
	for _, r := range s {
		if !isAlphanumeric(r) && !strings.ContainsRune(extra, r) {
			return false
		}
	}
	return s != ""
}
