package template

import (
	"encoding/base64"
	"encoding/json"
	"math/big"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

func (e *evaluator) join(n *Node) (any, error) {
	args, mark := n.arg().items, len(e.secrets)
	var delimiter [1]string
	known, err := e.texts(n, args[:1], delimiter[:])
	if err != nil {
		return nil, err
	}
	v, err := e.eval(args[1])
	if err != nil || isUnknown(v) {
		return v, err
	}
	list, ok := v.([]any)
	if !ok {
		return nil, usageError(n)
	}
	size := 0
	for _, item := range list {
		s, ok := Text(item)
		if isUnknown(item) {
			known = false
		} else if !ok {
			return nil, usageError(n)
		}
		size += len(s) + len(delimiter[0])
	}
	if !known {
		return Unknown{}, nil
	}
	if err := e.spend(n, size); err != nil {
		return nil, err
	}
	var b strings.Builder
	b.Grow(size)
	for i, item := range list {
		if i > 0 {
			b.WriteString(delimiter[0])
		}
		s, _ := Text(item)
		b.WriteString(s)
	}
	return e.composed(mark, b.String()), nil
}

func (e *evaluator) split(n *Node) (any, error) {
	mark := len(e.secrets)
	var args [2]string
	if known, err := e.texts(n, n.arg().items, args[:]); !known {
		return Unknown{}, err
	}
	delimiter, s := args[0], args[1]
	if delimiter == "" {
		return nil, usageError(n)
	}
	if err := e.spend(n, len(s)+valueCost*strings.Count(s, delimiter)); err != nil {
		return nil, err
	}
	list := anyList(strings.Split(s, delimiter))
	mayCut := func(secret string) bool { return len(delimiter) > 1 || strings.Contains(secret, delimiter) }
	if slices.ContainsFunc(e.secrets[mark:], mayCut) {
		e.hide(list)
	}
	return list, nil
}

func (e *evaluator) selectItem(n *Node) (any, error) {
	args, mark := n.arg().items, len(e.secrets)
	var position [1]string
	known, err := e.texts(n, args[:1], position[:])
	if err != nil {
		return nil, err
	}
	secret, shown := len(e.secrets) > mark, e.shown(mark, position[0])
	index, err := strconv.Atoi(position[0])
	if known && err != nil {
		return nil, usageError(n)
	}
	var v any
	if args[1].isList() {
		v, err = e.evalEach(args[1].items)
	} else {
		v, err = e.eval(args[1])
	}
	list, ok := v.([]any)
	switch {
	case err != nil || isUnknown(v):
		return v, err
	case !ok:
		return nil, usageError(n)
	case !known:
		return Unknown{}, nil
	case index < 0 || index >= len(list) && args[1].isList():
		return nil, usageError(n)
	case index >= len(list) && args[1].fn == fnGetAZs:
		return nil, templateError(n.arg().line, "Fn::Select cannot select nonexistent value at index %s: Fn::GetAZs "+
			"lists %d availability zone(s). The cloud's operator can add one, without new hosts, with: eucad zone add ZONE",
			shown, len(list))
	case index >= len(list):
		return nil, templateError(n.arg().line, "Fn::Select cannot select nonexistent value at index %s", shown)
	case secret:
		e.hide(list[index])
	}
	return list[index], nil
}

func (e *evaluator) base64(n *Node) (any, error) {
	mark := len(e.secrets)
	var s [1]string
	if known, err := e.texts(n, n.items, s[:]); !known {
		return Unknown{}, err
	}
	if e.isNew && strings.Contains(s[0], dynamicPrefix) {
		return nil, encodedReference(n.arg())
	}
	if err := e.spend(n, base64.StdEncoding.EncodedLen(len(s[0]))); err != nil {
		return nil, err
	}
	return e.derived(mark, base64.StdEncoding.EncodeToString([]byte(s[0]))), nil
}

func (e *evaluator) cidr(n *Node) (any, error) {
	mark := len(e.secrets)
	var args [3]string
	if known, err := e.texts(n, n.arg().items, args[:]); !known {
		return Unknown{}, err
	}
	block, err := netip.ParsePrefix(args[0])
	if err != nil {
		return nil, templateError(n.arg().line, "Fn::Cidr: '%s' is not a CIDR block", e.shown(mark, args[0]))
	}
	width := block.Addr().BitLen()
	if len(n.arg().items) == 2 { // the size used to be optional: a /24 or a /64
		args[2] = "8"
		if block.Addr().Is6() {
			args[2] = "64"
		}
	}
	count, err1 := strconv.Atoi(args[1])
	bits, err2 := strconv.Atoi(args[2])
	if err1 != nil || err2 != nil || count < 1 || count > maxCidrs || bits < 0 || bits > width {
		return nil, usageError(n)
	}
	if spare := width - block.Bits() - bits; spare < 0 || count > 1<<min(spare, 8) {
		return nil, templateError(n.arg().line, "Fn::Cidr: %s is too small for %s subnets with %s host bits",
			e.shown(mark, args[0]), e.shown(mark, args[1]), e.shown(mark, args[2]))
	}
	if err := e.spend(n, count*(valueCost+width/2)); err != nil {
		return nil, err
	}
	raw := block.Masked().Addr().AsSlice()
	next, step := new(big.Int).SetBytes(raw), new(big.Int).Lsh(big.NewInt(1), uint(bits))
	list := make([]any, count)
	for i := range list {
		addr, _ := netip.AddrFromSlice(next.FillBytes(raw))
		list[i] = netip.PrefixFrom(addr, width-bits).String()
		next.Add(next, step)
	}
	return e.derived(mark, list), nil
}

func (e *evaluator) findInMap(n *Node) (any, error) {
	args, mark := n.arg().items, len(e.secrets)
	var keys [3]string
	if known, err := e.texts(n, args[:3], keys[:]); !known {
		return Unknown{}, err
	}
	found := mappingMember(mappingMember(e.mappings.get(keys[0]), keys[1]), keys[2])
	switch {
	case found != nil:
		if err := e.spend(n, found.size()); err != nil {
			return nil, err
		}
		return e.derived(mark, found.literal()), nil
	case len(args) == 4:
		return e.eval(args[3].get("DefaultValue"))
	}
	return nil, templateError(n.arg().line, "Unable to get mapping for %s::%s::%s",
		e.shown(mark, keys[0]), e.shown(mark, keys[1]), e.shown(mark, keys[2]))
}

// mappingMember also finds a key such as Yes by "true", which is what YAML makes of the same word as a value.
func mappingMember(n *Node, key string) *Node {
	if found := n.get(key); found != nil || key != "true" && key != "false" {
		return found
	}
	for _, word := range yamlBools[key == "true"] {
		if found := n.get(word); found != nil {
			return found
		}
	}
	return nil
}

func (e *evaluator) length(n *Node) (any, error) {
	v, err := e.eval(n.arg())
	if err != nil || isUnknown(v) {
		return v, err
	}
	list, ok := v.([]any)
	if !ok {
		return nil, usageError(n)
	}
	return json.Number(strconv.Itoa(len(list))), nil
}

// toJSONString writes from the nodes, since a map value has lost the order of its keys.
func (e *evaluator) toJSONString(n *Node) (any, error) {
	mark, known := len(e.secrets), true
	var write func(b []byte, n *Node) ([]byte, error)
	write = func(b []byte, n *Node) ([]byte, error) {
		if n.fn == fnIf && wellFormed(n) {
			branch, err := e.branch(n)
			if err != nil {
				return nil, err
			}
			return write(b, branch)
		}
		if n.kind != scalarNode && !n.isCall() {
			return appendElements(b, n, write)
		}
		v, err := e.eval(n)
		switch {
		case err != nil || isNoValue(v):
			return b, err
		case hasUnknown(v):
			known = false
			return b, nil
		}
		return appendJSON(b, v), nil
	}
	b, err := write(nil, n.arg())
	if err == nil {
		err = e.spend(n, len(b))
	}
	if err != nil || !known {
		return Unknown{}, err
	}
	for _, secret := range e.secrets[mark:] {
		if quoted := appendQuoted(nil, secret); len(quoted) != len(secret)+2 {
			e.secrets = append(e.secrets, string(quoted[1:len(quoted)-1]))
		}
		if err := e.spend(n, valueCost+len(secret)); err != nil {
			return nil, err
		}
	}
	return e.composed(mark, string(b)), nil
}
