package stack

import (
	"slices"
	"strings"
)

const (
	contextLines = 2

	// maxLinePairs limits the search for common lines. Beyond it, the changed part shows as removed and added whole.
	maxLinePairs = 250_000
)

// lineDiff returns the lines that differ, marked with - and +, among a few unchanged ones.
func lineDiff(before, after string) string {
	a, b := slices.Collect(strings.Lines(before)), slices.Collect(strings.Lines(after))
	start, end := 0, 0
	for start < min(len(a), len(b)) && a[start] == b[start] {
		start++
	}
	for start+end < min(len(a), len(b)) && a[len(a)-1-end] == b[len(b)-1-end] {
		end++
	}
	lines := slices.Concat(mark("  ", a[:start]), edits(a[start:len(a)-end], b[start:len(b)-end]),
		mark("  ", a[len(a)-end:]))
	var text strings.Builder
	skipping := false
	for i, line := range lines {
		near := lines[max(i-contextLines, 0):min(i+contextLines+1, len(lines))]
		if slices.ContainsFunc(near, func(l string) bool { return l[0] != ' ' }) {
			text.WriteString(strings.TrimSuffix(line, "\n") + "\n")
			skipping = false
		} else if !skipping {
			text.WriteString("  …\n")
			skipping = true
		}
	}
	return text.String()
}

func mark(prefix string, lines []string) (marked []string) {
	for _, line := range lines {
		marked = append(marked, prefix+line)
	}
	return marked
}

// edits marks all lines of a and b, and keeps their longest common subsequence.
func edits(a, b []string) (lines []string) {
	i, j := 0, 0
	if len(a)*len(b) <= maxLinePairs {
		width := len(b) + 1
		common := make([]int, (len(a)+1)*width) // at i*width+j, the length for a[i:] and b[j:]
		for i := range slices.Backward(a) {
			for j := range slices.Backward(b) {
				at := i*width + j
				if common[at] = max(common[at+width], common[at+1]); a[i] == b[j] {
					common[at] = common[at+width+1] + 1
				}
			}
		}
		for i < len(a) && j < len(b) {
			switch at := i*width + j; {
			case a[i] == b[j]:
				lines, i, j = append(lines, "  "+a[i]), i+1, j+1
			case common[at+width] >= common[at+1]:
				lines, i = append(lines, "- "+a[i]), i+1
			default:
				lines, j = append(lines, "+ "+b[j]), j+1
			}
		}
	}
	return slices.Concat(lines, mark("- ", a[i:]), mark("+ ", b[j:]))
}
