// Package hostlist expands host lists as Slurm and pdsh write them, such as n[01-16,20],gpu1.
package hostlist

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Limits on what a typing error can expand to.
const (
	maxHosts = 1024
	maxName  = 255
)

// A limit is the most hosts that a list may have.
type limit int

func (l limit) exceeded() error { return fmt.Errorf("it has more than %d hosts; split it", l) }

// Expand returns the names in a list, in order. A range keeps the leading zeros of its first number.
func Expand(list string) ([]string, error) { return ExpandUpTo(list, maxHosts) }

// ExpandUpTo is Expand with another limit on the number of hosts.
func ExpandUpTo(list string, hosts int) ([]string, error) {
	names, err := limit(hosts).expand(list)
	if err != nil {
		return nil, fmt.Errorf("invalid host list %.100q: %w", list, err)
	}
	return names, nil
}

func (l limit) expand(list string) (all []string, _ error) {
	seen := map[string]bool{}
	for more := true; more; {
		names, rest, err := l.expandFirst(list)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			switch {
			case name == "":
				return nil, errors.New("a name is empty")
			case seen[name]:
				return nil, fmt.Errorf("%s is listed twice", name)
			case len(all) == int(l):
				return nil, l.exceeded()
			}
			all, seen[name] = append(all, name), true
		}
		list, more = strings.CutPrefix(rest, ",")
	}
	return all, nil
}

// expandFirst expands a list up to its first comma outside brackets.
func (l limit) expandFirst(list string) (names []string, rest string, err error) {
	names = []string{""}
	for list != "" && list[0] != ',' {
		var suffixes []string
		if end := strings.IndexAny(list+",", "[],"); end > 0 {
			suffixes, list = []string{list[:end]}, list[end:]
		} else if ranges, after, closed := strings.Cut(list[1:], "]"); list[0] == '[' && closed {
			suffixes, err = l.numbers(ranges)
			list = after
		} else {
			err = errors.New("its brackets do not match")
		}
		if err == nil {
			names, err = l.product(names, suffixes)
		}
		if err != nil {
			return nil, "", err
		}
	}
	return names, list, nil
}

func (l limit) product(prefixes, suffixes []string) (names []string, _ error) {
	if len(prefixes)*len(suffixes) > int(l) {
		return nil, l.exceeded()
	}
	for _, p := range prefixes {
		for _, s := range suffixes {
			if len(p)+len(s) > maxName {
				return nil, errors.New("a name is too long")
			}
			names = append(names, p+s)
		}
	}
	return names, nil
}

func (l limit) numbers(ranges string) (all []string, _ error) {
	for r := range strings.SplitSeq(ranges, ",") {
		from, to, isRange := strings.Cut(r, "-")
		if !isRange {
			to = from
		}
		first, firstErr := strconv.ParseUint(from, 10, 32)
		last, lastErr := strconv.ParseUint(to, 10, 32)
		if firstErr != nil || lastErr != nil || last < first || len(from) > maxName {
			return nil, fmt.Errorf("%.100q is not a number or an ascending range such as 01-16", r)
		}
		if uint64(len(all))+last-first >= uint64(l) {
			return nil, l.exceeded()
		}
		for n := first; n <= last; n++ {
			all = append(all, fmt.Sprintf("%0*d", len(from), n))
		}
	}
	return all, nil
}
