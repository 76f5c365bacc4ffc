package ui

import "sort"

// SortFunc is slices.SortStableFunc for the short lists on pages. That one adds up to 30 KiB of code to the
// binary for each element type, and the console sorts many types.
func SortFunc[T any](s []T, compare func(a, b T) int) {
	sort.SliceStable(s, func(i, j int) bool { return compare(s[i], s[j]) < 0 })
}
