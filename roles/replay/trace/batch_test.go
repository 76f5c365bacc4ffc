package trace

import (
	"bytes"
	"compress/gzip"
	"encoding/csv"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // the test must not depend on the host's time zones
)

const sacctHeader = "JobID|Start|End|NodeList\n"

func parseBatch(t *testing.T, in string, o BatchOptions) (*BatchLog, error) {
	l, r := &BatchLog{}, &Reader{}
	err := readText(t.Context(), "log", strings.NewReader(in), func(in *text) error { return l.read(in, r, o) })
	l.Notes = r.Notes()
	return l, err
}

// busyPeriods returns words such as n1:0-60, sorted as text.
func busyPeriods(t *testing.T, l *BatchLog) string {
	var all []string
	jobs, since := make([]int, len(l.Nodes)), make([]time.Duration, len(l.Nodes))
	var last time.Duration
	for n := range l.Len() {
		at, nodes, start := l.Change(n)
		if at < last {
			t.Fatalf("change %d is out of order", n)
		}
		last = at
		for _, k := range nodes {
			if start {
				if jobs[k]++; jobs[k] == 1 {
					since[k] = at
				}
			} else if jobs[k]--; jobs[k] == 0 {
				all = append(all, fmt.Sprintf("%s:%g-%g", l.Nodes[k], since[k].Seconds(), at.Seconds()))
			} else if jobs[k] < 0 {
				t.Fatalf("change %d ends a job that has not started", n)
			}
		}
	}
	if slices.Max(jobs) > 0 {
		t.Fatal("a job never ends")
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// Slurm 22.05 with slurmdbd printed both files for the same jobs: an array, a requeued job, a heterogeneous one, and
// one that still ran. The commands were sacct -aXDP with SLURM_TIME_FORMAT=%s, and sacct -aDp in Europe/Berlin.
func TestRealSacct(t *testing.T) {
	t.Parallel()
	const want = "gpu1:0-3 gpu1:16-18 n01:0-3 n01:11-14 n01:15-18 n01:33-35 n01:8-11 " +
		"n02:0-3 n02:15-21 n02:33-35 n02:8-12 n03:0-3 n03:16-18 n03:29-35"
	for _, file := range []string{"testdata/sacct-unix.txt", "testdata/sacct-steps.txt"} {
		plain, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		var compressed bytes.Buffer
		w := gzip.NewWriter(&compressed)
		w.Write(plain)
		w.Close()
		lines := slices.Collect(strings.Lines(string(plain)))
		slices.Reverse(lines[1:])
		for name, in := range map[string]string{
			"plain": string(plain), "gzip": compressed.String(), "tabs": strings.ReplaceAll(string(plain), "|", "\t"),
			"another delimiter":        strings.ReplaceAll(string(plain), "|", "^|^"),
			"commas":                   strings.ReplaceAll(string(plain), "|", ","),
			"saved with commas":        saveAsCSV(string(plain), ','),
			"saved with semicolons":    "sep=;\n" + saveAsCSV(string(plain), ';'),
			"all quoted":               `"` + strings.NewReplacer("|", `";"`, "\n", "\"\n\"").Replace(string(plain)) + `"`,
			"Windows":                  "\ufeff\r\n" + strings.ReplaceAll(string(plain), "\n", "\r\n"),
			"unsorted, in two exports": strings.Join(slices.Insert(lines, 4, "\n", lines[0]), ""),
		} {
			l, err := parseBatch(t, in, BatchOptions{})
			if err != nil {
				t.Fatalf("%s, %s: %v", file, name, err)
			}
			if got := busyPeriods(t, l); got != want || l.Len() != 20 {
				t.Errorf("%s, %s: %d changes, %s", file, name, l.Len(), got)
			}
		}
	}
}

func saveAsCSV(export string, comma rune) string {
	var b strings.Builder
	w := csv.NewWriter(&b)
	w.Comma = comma
	for line := range strings.Lines(export) {
		w.Write(strings.Split(strings.TrimSpace(line), "|"))
	}
	w.Flush()
	return b.String()
}

func swfLine(submitted, waited, ran, cpus, status int) string {
	return fmt.Sprintf("1 %d %d %d %d -1 -1 -1 -1 -1 %d -1 -1 -1 -1 -1 -1 -1\n", submitted, waited, ran, cpus, status)
}

const twoNodes = "; MaxNodes: 2 (1 1)\n; MaxProcs: 8\n"

func TestBatchLog(t *testing.T) {
	t.Parallel()
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	const minute = sacctHeader + "1|1800000000|1800000060|a\n"
	const spring = sacctHeader + "1|2026-03-29T01:30:00|2026-03-29T03:30:00|a\n"
	for _, tt := range []struct {
		in         string
		o          BatchOptions
		want, note string
	}{
		{minute + "2_[1-9%2]|Unknown|Unknown|None assigned\n3|None|1900000000|None assigned\n" +
			"4|1900000000|1900000000|None assigned\n", BatchOptions{}, "a:0-60", "never started: 3, the first on line 3"},
		{minute + "2|1800000030|1800000030|r[1-2]n09\n", BatchOptions{}, "a:0-60 r1n09:30-31 r2n09:30-31", "add -T"},
		{minute + "2|1800000030|1800000020|a\n", BatchOptions{}, "a:0-60", "skipped jobs that end before"},
		{minute + "2|1800000030|1800000090|n[1-5000]\n", BatchOptions{Nodes: []string{"n4999", "b"}}, "n4999:0-60",
			`always idle, such as "b"`},
		{"nodelist|Partition|JobIDRaw|End|Start\na|p|1|1800000009|1800000000\na|eucad|2|1800000099|1800000009",
			BatchOptions{Placeholder: "eucad"}, "a:0-9", "skipped placeholders"},
		{"JobID|JobName|Start|End|NodeList\n1|sort|uniq|1800000000|1800000060|a\n2|\"x|1800000000|1800000009|b",
			BatchOptions{}, "a:0-60 b:0-9", ""},
		{"Constraints|Eligible|End|Group|JobID|JobName|NNodes|NodeList|Start|State|SubmitLine\n" +
			"a|b|1800000001|1800000060|staff|1|x|y|1|n1|1800000000|COMPLETED|sbatch --wrap a|b||c",
			BatchOptions{}, "n1:0-60", ""},
		{"JobID|Start|End|JobName|NodeList|Comment\n1|1800000000|1800000060|x|a|\n2|1800000000|1800000060|x|b|c|\n" +
			"3|1800000000|1800000060|two\nlines|d|\n", BatchOptions{}, "a:0-60", `contains "|": 3, the first on line 3`},
		{spring, BatchOptions{}, "a:0-7200", "--batch-timezone"},
		{spring, BatchOptions{Location: berlin}, "a:0-3600", ""},
		{sacctHeader + "1|2026-03-29T01:30:00+0100|2026-03-29 03:30:00+02:00|a\n", BatchOptions{}, "a:0-3600", ""},
		{sacctHeader + "1|2026-10-25T02:50:00|2026-10-25T02:10:00|a\n", BatchOptions{Location: berlin}, "a:0-1200",
			"daylight saving"},

		{twoNodes + swfLine(5, 0, 100, 3, 1) + swfLine(5, 10, 20, 1, 0) + swfLine(25, -1, 30, 1, 1), BatchOptions{},
			"batch1:0-100 batch2:20-30", "without a wait time"},
		{twoNodes + swfLine(0, 0, 9, 4, 1) + swfLine(0, 50, 0, 8, 5) + swfLine(0, -1, -1, -1, 5), BatchOptions{},
			"batch1:0-9", "never started"},
		{twoNodes + swfLine(0, -1, 10, 4, 1) + swfLine(1, -1, 10, 8, 1) + swfLine(2, -1, 5, 1, 1), BatchOptions{},
			"batch1:0-10 batch1:10-20 batch1:20-25 batch2:10-20", "as soon as they fit"},
		{"; MaxNodes: 1\n" + swfLine(0, 0, 9, 4, 1), BatchOptions{}, "batch1:0-9", "1 jobs start while the 1 processors"},
		{"; Preemption: Yes\n" + twoNodes + swfLine(0, 0, 9, 4, 2) + swfLine(-1, 5, 3, 4, 3), BatchOptions{},
			"batch1:0-12", "joined"},
	} {
		l, err := parseBatch(t, tt.in, tt.o)
		if err != nil {
			t.Errorf("%s: %v", tt.in, err)
		} else if got := busyPeriods(t, l); got != tt.want || !strings.Contains(strings.Join(l.Notes, "\n"), tt.note) {
			t.Errorf("%s: got %s and %q, want %s and %q", tt.in, got, l.Notes, tt.want, tt.note)
		}
	}
}

var badBatchLogs = map[string]string{
	"":          "no job has run",
	sacctHeader: "no job has run",
	"JobID           JobName  Partition\n------------ ---------- ----------\n": "line 1: \"JobID ",
	"1|1800000000|1800000060|a\n":                         "line 1: the header has no column JobID",
	"JobID|Start|End|NNodes\n":                            "no column NodeList",
	sacctHeader + "1|1800000000|18000":                    "cut off, or unclear",
	sacctHeader + "1|Ystday 12:00|13:00:01|a":             `line 2: Start is "Ystday 12:00"`,
	sacctHeader + "1|1970-01-01T01:00:00|1800000000|a":    "line 2: Start",
	sacctHeader + "1|1800000000||a":                       "line 2: End",
	sacctHeader + "\n1|1800000000|1800000060|gpu1,+":      "line 3: NodeList is \"gpu1,+\", which is abridged",
	sacctHeader + "1|1800000000|1800000060|n[1-":          "brackets",
	sacctHeader + "1|1800000000|1800000060|n[1-99999999]": "more than",
	swfLine(0, 0, 1, 1, 1):                                "; MaxProcs: 6400",
	"; MaxProcs: many\n" + swfLine(0, 0, 1, 1, 1):         "line 1: MaxProcs",
	twoNodes + swfLine(3e9, 3e9, 1, 1, 1):                 "line 3: the job ends after",
	twoNodes + "1 0 0 5 -1\n":                             "line 3: has 5 fields",
}

func TestBadBatchLog(t *testing.T) {
	t.Parallel()
	for in, want := range badBatchLogs {
		_, err := parseBatch(t, in, BatchOptions{})
		isSacct := !strings.Contains(in, " -1")
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, SacctCommand) != isSacct {
			t.Errorf("%q: error %v, want %q", in, err, want)
		}
	}
}

func FuzzBatchLog(f *testing.F) {
	for in := range badBatchLogs {
		f.Add(in)
	}
	f.Add(sacctHeader + "1|2026-10-25T02:50:00|Unknown|a[1-3],b\n2_1|1800000000|1800000001|a2\n")
	f.Add("JobID,JobName,Start,End,NodeList\n1,\"a\",b,1800000000,1800000001,a[1,3],b\n")
	f.Add(twoNodes + swfLine(0, 1, 9, 5, 1) + swfLine(3, -1, 0, 7, 1))
	f.Fuzz(func(t *testing.T, in string) {
		if l, err := parseBatch(t, in, BatchOptions{}); err == nil && len(l.Nodes) < 10_000 && busyPeriods(t, l) == "" {
			t.Error("no node is ever busy")
		}
	})
}
