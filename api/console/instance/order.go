package instance

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"

	"eucad/api/console/page"
	"eucad/api/ec2/instance/summary"
)

// orders has the comparison for each of columns.
var orders = []func(a, b *summary.Instance) int{
	func(a, b *summary.Instance) int { return strings.Compare(a.SortName, b.SortName) },
	func(a, b *summary.Instance) int { return strings.Compare(a.State.Value(), b.State.Value()) },
	func(a, b *summary.Instance) int { return strings.Compare(a.Type.Value(), b.Type.Value()) },
	func(a, b *summary.Instance) int { return strings.Compare(a.Zone.Value(), b.Zone.Value()) },
	func(a, b *summary.Instance) int { return a.PrivateIP.Compare(b.PrivateIP) },
	func(a, b *summary.Instance) int { return a.PublicIP.Compare(b.PublicIP) },
	func(a, b *summary.Instance) int { return a.Launched.Compare(b.Launched) },
}

// visible returns the matches on a view's page, in its order. Equal ones keep the order that they have.
func visible(matches []*summary.Instance, v page.View) []*summary.Instance {
	from, to := v.Range(len(matches))
	if v.Column < 0 {
		return matches[from:to]
	}
	order, sign := orders[v.Column], 1
	if v.Descending {
		sign = -1
	}
	rows := make([]*summary.Instance, 0, to-from)
	for _, n := range sortedRange(len(matches), from, to, func(a, b int) int {
		return cmp.Or(sign*order(matches[a], matches[b]), a-b)
	}) {
		rows = append(rows, matches[n])
	}
	return rows
}

// sortedRange returns the part [from:to] of the indices below n as they would be sorted, in linear time.
// No two indices may compare as equal.
func sortedRange(n, from, to int, compare func(a, b int) int) []int {
	indices := make([]int, n)
	for i := range indices {
		indices[i] = i
	}
	moveSmallestFirst(indices, to, compare)
	moveSmallestFirst(indices[:to], from, compare)
	slices.SortFunc(indices[from:to], compare)
	return indices[from:to]
}

// moveSmallestFirst moves the k smallest elements to the front, in any order. It is quickselect.
func moveSmallestFirst(s []int, k int, compare func(a, b int) int) {
	for k > 0 && k < len(s) {
		last, pivot := len(s)-1, rand.IntN(len(s))
		s[pivot], s[last] = s[last], s[pivot]
		smaller := 0
		for i := range last {
			if compare(s[i], s[last]) < 0 {
				s[i], s[smaller] = s[smaller], s[i]
				smaller++
			}
		}
		s[smaller], s[last] = s[last], s[smaller]
		if k <= smaller {
			s = s[:smaller]
		} else {
			s, k = s[smaller+1:], k-smaller-1
		}
	}
}
