package admin

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"eucad/store/cloud"
)

// Status describes the state of the node in a few words.
func (n Node) Status() string {
	var all []string
	for _, s := range []struct {
		is   bool
		name string
	}{{n.Off, "off"}, {n.Failed(), "lost"}, {n.Cordoned, "cordoned"}, {n.MaySleep, "may sleep"}} {
		if s.is {
			all = append(all, s.name)
		}
	}
	if n.Lending != nil {
		all = append(all, n.Lending.Kind()+": "+n.Lending.Status())
	}
	if len(all) == 0 {
		return "in service"
	}
	return strings.Join(all, ", ")
}

// Failed reports whether the node is lost although it should be up.
func (n Node) Failed() bool { return n.Lost && !n.Off }

// Kind names the kind of node that is lent.
func (l *Lending) Kind() string { return cloud.Lending{Batch: l != nil && l.Batch}.Kind() }

// Status returns the state with its reason.
func (l *Lending) Status() string {
	if l.Reason == "" && l.Job != "" {
		return l.State + " (job " + l.Job + ")"
	}
	if l.Reason == "" {
		return l.State
	}
	return l.State + " (" + l.Reason + ")"
}

// Status describes the state of the account in a few words.
func (a Account) Status() string {
	switch {
	case a.State == cloud.AccountActive && !a.DeleteAt.IsZero():
		return "closed, to be deleted on " + a.DeleteAt.Format(time.DateOnly)
	case a.State == cloud.AccountActive:
		return a.Standing()
	case a.Instances+a.Volumes == 0:
		return string(a.State)
	case a.Late != "":
		return fmt.Sprintf("%s, with %s left; it takes longer than usual: %s", a.State, a.left(), a.Late)
	}
	return fmt.Sprintf("%s, with %s left", a.State, a.left())
}

// left tells what has yet to end of an account.
func (a Account) left() string {
	count := func(n int, what string) string {
		if n == 1 {
			return "1 " + what
		}
		return fmt.Sprintf("%d %ss", n, what)
	}
	switch {
	case a.Volumes == 0:
		return count(a.Instances, "instance")
	case a.Instances == 0:
		return count(a.Volumes, "volume")
	}
	return count(a.Instances, "instance") + " and " + count(a.Volumes, "volume")
}

// Counts returns a text such as "2 pending, 7 running".
func Counts(by map[string]int64) string {
	var all []string
	for _, name := range slices.Sorted(maps.Keys(by)) {
		if by[name] > 0 {
			all = append(all, fmt.Sprint(by[name], " ", name))
		}
	}
	return cmp.Or(strings.Join(all, ", "), "none")
}
