package engine

import (
	"slices"
	"strconv"
	"strings"
)

// CompareVersions compares two such as "8.0.33" by their numbers.
func CompareVersions(a, b string) int { return slices.Compare(numbers(a), numbers(b)) }

func numbers(version string) (all []int) {
	for part := range strings.SplitSeq(version, ".") {
		n, _ := strconv.Atoi(part)
		all = append(all, n)
	}
	return all
}
