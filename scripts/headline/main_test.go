package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestTables(t *testing.T) {
	const output = `pkg: eucad/other
BenchmarkRead/4k-2-2   5   1 IOPS
pkg: eucad/disk
BenchmarkRead/4k-2
BenchmarkRead/4k-2-2   5   1234567 IOPS   0.8 x-time   99.96 MiB/s
`
	const header = "| Figure | eucad | moto |\n| --- | --- | --- |\n"
	const incomplete = "**This table is incomplete: a benchmark failed or did not run.**\n\n" + header +
		"| Reads | **not measured** |  |\n"
	for _, tt := range []struct{ row, want, missing string }{
		{"Read/4k-2 | Reads | {IOPS}, {MiB/s} | {1/x-time}", header + "| Reads | 1,230,000, 100 | 1.25 |\n", ""},
		{"Read/8k | Reads | {IOPS} |", incomplete, "disk has no result of BenchmarkRead/8k"},
		{"Read/4k-2 | Reads | {IOPS} | {ms}", incomplete, `BenchmarkRead/4k-2 of disk has no metric "ms"`},
	} {
		rows, err := parseRows("# a comment\n\ndisk | BenchmarkRead$ | 5x | reads\n\tsimulator | " + tt.row + "\n")
		if err != nil {
			t.Fatal(err)
		}
		blocks, err := tables(rows, parseResults(output, 2))
		if (err != nil) != (tt.missing != "") || err != nil && err.Error() != tt.missing {
			t.Errorf("%s: the error is %v, want %q", tt.row, err, tt.missing)
		}
		const begin, end = "above\n<!-- begin simulator -->\n", "<!-- end simulator -->\nbelow\n"
		if got, err := replaceBlocks(begin+"stale\n"+end, blocks); got != begin+"\n"+tt.want+"\n"+end {
			t.Errorf("%s: %v\n%s\nwant\n%s", tt.row, err, got, tt.want)
		}
	}
}

func TestFiguresHaveBenchmarksAndMarkers(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	rows, err := parseRows(figures)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range rows {
		function, _, _ := strings.Cut(r.name, "/")
		declares := func(file string) bool { return strings.Contains(read(file), "\nfunc "+function+"(") }
		if files, _ := filepath.Glob("../../" + r.folder + "/*_test.go"); !slices.ContainsFunc(files, declares) {
			t.Errorf("figures.txt names %s, which %s does not have", function, r.folder)
		}
	}
	blocks, _ := tables(rows, nil)
	blocks["machine"] = ""
	if _, err := replaceBlocks(read("../../docs/reference/benchmarks.md"), blocks); err != nil {
		t.Error(err)
	}
}
