package trace

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"eucad/scripts/tier"
	"eucad/store/cloud"
	"eucad/store/sql/sqlite"
)

func save(t testing.TB, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "trace")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func all(t testing.TB, s Source) (vms []VM) {
	t.Helper()
	for {
		vm, err := s.Next()
		if err == io.EOF {
			return vms
		}
		if err != nil {
			t.Fatal(err)
		}
		vms = append(vms, vm)
	}
}

const header = "id,account,arrival_seconds,lifetime_seconds,vcpus,memory_mib,market\n"

// convert returns a trace as rows of eucad's format, followed by its notes, or else the error.
func convert(t *testing.T, format, path string) string {
	t.Helper()
	r, err := Open(t.Context(), path, format)
	if err != nil {
		return "error: " + strings.TrimPrefix(err.Error(), path+": ")
	}
	defer r.Close()
	var b strings.Builder
	if err := Write(&b, r); err != nil {
		t.Fatal(err)
	}
	return strings.TrimPrefix(b.String(), header) + strings.Join(r.Notes(), "\n")
}

func TestFormats(t *testing.T) {
	t.Parallel()
	const swfRest = " 1 -1 1 -1 -1 -1\n"
	for _, tt := range []struct{ name, format, in, want string }{
		{"own", "csv", header + "b,x,7.5,,2,512,Spot\na,,3,0,1,64,\n", "a,,3,0,1,64,on-demand\nb,x,7.5,,2,512,spot\n"},
		{"only required columns, Unix times", "csv",
			"vcpus,memory_mib,arrival_seconds,lifetime_seconds,markt\n1,2,1700000010,4,spot\n1,2,1700000000,4,\n",
			"line-3,,0,4,1,2,on-demand\nline-2,,10,4,1,2,on-demand\n" +
				"ignored columns: \"markt\"\ntimes are shifted so that the first VM arrives at 0"},
		{"2017", "azure", "v+1/=,s1,d,600,900,99.3,3.4,10.1,Delay-insensitive,1,1.75\nv2,s2,d,0,0,1,1,1,Unkown,8,56\n",
			"v2,s2,0,0,8,57344,on-demand\nv+1/=,s1,600,300,1,1792,on-demand\n"},
		{"2019", "azure", "v,s,d,300,2591400,91.7,0.7,20.7,Unknown,>24,>64\n", "v,s,300,2591100,30,71680,on-demand\n" +
			"VMs in the open buckets >24 cores or >64 GB get 30 vCPUs or 70 GiB: 1, the first on line 1"},
		{"with a header", "azure", "vmmemorybucket,vmcorecountbucket,vmdeleted,vmcreated,vmid\n8,2,9,4,v\n",
			"v,,4,5,2,8192,on-demand\n"},
		{"with the names of schema.csv", "azure", "vm id,subscription id,timestamp vm created,timestamp vm deleted," +
			"vm virtual core count bucket,vm memory (gb) bucket\nv,s,4,9,2,8\n", "v,s,4,5,2,8192,on-demand\n"},
		{"without a header, semicolons", "azure", "v;s;d;0;300;9,5;1,5;2,5;Unknown;1;0,75\n",
			"v,s,0,300,1,768,on-demand\n"},
		{"pods", "openb", "name,cpu_milli,memory_mib,num_gpu,gpu_milli,gpu_spec,qos,pod_phase,creation_time," +
			"deletion_time,scheduled_time\np,3152,5600,1,460,,BE,Pending,5,9,\nq,2000,0,0,0,,LS,Running,6,,6\n",
			"p,,5,4,4,5600,spot\nq,,6,,2,2048,on-demand\npods whose GPUs are ignored: 1, the first on line 2\n" +
				"pods that request no memory get 1 GiB per vCPU: 1, the first on line 3"},
		{"jobs", "swf", "; Version: 2.2\n;\n" +
			"  1   0 5 10.125  4 -1  512  8 60 2048 1  7" + swfRest +
			"  2  10 5     20 -1 -1 1024  2 60   -1 0 -1" + swfRest +
			"  2  10 5      5  2 -1   -1  2 60   -1 2  7" + swfRest +
			"  3  20 5     -1  2 -1   -1  2 60   -1 5  7" + swfRest +
			"4\t30\t5\t0\t1\t-1\t-1\t1\t60\t-1\t-1\t8" + swfRest,
			"1,7,0,10.125,4,8,on-demand\n2,,10,20,2,2,on-demand\n4,8,30,0,1,1024,on-demand\n" +
				"skipped partial executions, which their job's summary line includes: 1, the first on line 5\n" +
				"skipped jobs without a submit time, run time or processor count: 1, the first on line 6\n" +
				"jobs without a memory size get 1 GiB per vCPU: 1, the first on line 7"},
		{"split jobs without a summary", "swf", "; Preemption: Yes\n" +
			"1  0 5 10 4 -1 -1 4 60 1024 2 7" + swfRest +
			"2  3 5  6 1 -1 -1 1 60 1024 2 8" + swfRest +
			"3  4 5  9 1 -1 -1 1 60 1024 1 8" + swfRest +
			"1 -1 9 20 4 -1 -1 4 60 1024 3 7" + swfRest,
			"1,7,0,30,4,4,on-demand\n2,8,3,6,1,1,on-demand\n3,8,4,9,1,1,on-demand\n" +
				"partial executions that are joined with the rest of their job: 2, the first on line 2"},
		{"events", "eucalyptus", "STOP 0 lost\nSTART 1 a n1 2\nSTART 1 b n2 1\nSTOP 4 b\nSTOP 5 c\nSTART 5 c n1 1\n" +
			"START 6 b n1 4\nSTOP 9 a\n",
			"a,,1,8,2,2048,on-demand\nb,,1,3,1,1024,on-demand\nc,,5,0,1,1024,on-demand\nb,,6,,4,4096,on-demand\n" +
				"skipped STOP lines without a START: 1, the first on line 1\n" +
				"instances without a STOP run until the end: 1, the first on line 7\n" +
				"this format has no memory sizes; VMs get 1 GiB per vCPU"},
	} {
		if got := convert(t, tt.format, save(t, tt.in)); got != tt.want {
			t.Errorf("%s, %s:\n%s\nwant:\n%s", tt.format, tt.name, got, tt.want)
		}
	}
}

func inUTF16(s string, order binary.AppendByteOrder) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(s)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

func TestSpreadsheets(t *testing.T) {
	t.Parallel()
	const rows = "a,é𝄞,0.5,12000000,2,4096,spot\nb,y,12.345,60,1,512,on-demand\n"
	const plain = header + rows
	change := func(pairs ...string) string { return strings.NewReplacer(pairs...).Replace(plain) }
	for name, in := range map[string]string{
		"byte order mark":      "\ufeff" + plain,
		"CRLF":                 change("\n", "\r\n"),
		"CR":                   change("\n", "\r"),
		"no final newline":     strings.TrimSpace(plain),
		"UTF-16, tabs":         inUTF16("\ufeff"+change(",", "\t", "\n", "\r\n"), binary.LittleEndian),
		"UTF-16BE":             inUTF16("\ufeff"+plain, binary.BigEndian),
		"semicolons":           change(",", ";"),
		"decimal commas":       change(",", ";", ".", ","),
		"tabs, decimal commas": change(",", "\t", ".", ","),
		"quoted commas":        change("0.5", `"0,5"`, "12.345", `"12,345"`),
		"all quoted":           strings.TrimSuffix(`"`+change(",", `","`, "\n", "\"\n\""), `"`),
		"exponent":             change("12000000", "1.2E+07", "4096", "4096.00"),
		"exponent with comma":  change(",", ";", ".", ",", "12000000", "1,2E+07"),
		"sep line":             "sep=;\n" + change(",", ";"),
		"empty rows":           ",,,,,,\n" + plain + ",,,,,,\n,,\n\n\x1a",
		"spaces and capitals":  change(",", " , ", "vcpus", "vCPUs", "memory_mib", "Memory MiB"),
		"empty columns":        change("\n", ",,\n"),
		"reordered, with a note": "market,,id,account,vcpus,memory_mib,lifetime_seconds,arrival_seconds\n" +
			"spot,\"two\nlines, \"\"x\"\"\",a,é𝄞,2,4096,12000000,0.5\non-demand,,b,y,1,512,60,12.345\n",
	} {
		want := rows
		if strings.HasPrefix(name, "reordered") {
			want += "rows with an ignored value in a column that has no name: 1, the first on line 3"
		}
		if strings.HasPrefix(name, "exponent") {
			want += "line 2 has a number such as 1.2E+07; a spreadsheet may have rounded it"
		}
		if got := convert(t, "csv", save(t, in)); got != want {
			t.Errorf("%s:\n%s", name, got)
		}
	}
}

func TestRefusals(t *testing.T) {
	t.Parallel()
	const good = header + "a,,0,1,1,512,\n"
	semicolons := strings.ReplaceAll(good, ",", ";")
	for _, tt := range []struct{ format, in, want string }{
		{"csv", "", "no VMs"},
		{"csv", header, "no VMs"},
		{"xml", good, `unknown trace format "xml"; use one of csv, azure`},
		{"openb", good, "line 1: no column name"},
		{"csv", "START 5 a n 1\n", "another format needs --format"},
		{"azure", good, "line 1: not a row of Azure's vmtable"},
		{"swf", good, "line 1: has 1 fields; a job has 18"},
		{"eucalyptus", good, `line 1: expected "START`},
		{"azure-packing", good, "not an SQLite database"},
		{"csv", "vcpus," + header, "line 1: the column vcpus appears twice"},
		{"csv", "# comment\n\n" + good + "\nb,,x,1,1,512,\n", `line 6: arrival_seconds is "x", which is not a number`},
		{"csv", good + "b,,NaN,1,1,512,\n", "line 3: arrival_seconds is \"NaN\", which is not"},
		{"csv", good + "b,,0x1p4,1,1,512,\n", "line 3: arrival_seconds is \"0x1p4\", which is not"},
		{"csv", good + "b,,,1,1,512,\n", "line 3: arrival_seconds is empty"},
		{"csv", good + "b,,1e30,1,1,512,\n", "line 3: arrival_seconds is 1e30; it must be from"},
		{"csv", good + "b,,0,-1,1,512,\n", "line 3: lifetime_seconds is -1"},
		{"csv", good + "b,,0,1,0,512,\n", "line 3: vcpus is 0"},
		{"csv", good + "b,,0,1,1.5,512,\n", "line 3: vcpus is 1.5; it must be a whole number"},
		{"csv", good + "b,,0,1,1,512,cheap\n", `line 3: market is "cheap"`},
		{"csv", good + "Total,,0,1,1,512,\n", "line 3: looks like a row of totals"},
		{"csv", good + "b,,0,1,1,5", "line 3: has 6 fields, but the first row has 7"},
		{"csv", good + "b,,0,5,1,1,512,spot\n", "line 3: has 8 fields"},
		{"csv", "\n" + good + "\"b,,0,1,1,512,\n\n", `line 4: extraneous or missing "`},
		{"csv", good + `"` + strings.Repeat("b\n", maxLine+1), "line 3: a quote is not closed"},
		{"csv", good + strings.Repeat("b", maxLine+1), "line 3: longer than 64 KiB"},
		{"csv", good + "b,,0,\"3,600\",1,512,\n", `line 3: lifetime_seconds is "3,600", which may have a thousands`},
		{"csv", semicolons + "b;;0;3.600;1;512;\n", `line 3: lifetime_seconds is "3.600", which may have a thousands`},
		{"csv", semicolons + "b;;0.5;3,600;1;512;\n", `line 3: lifetime_seconds is "3,600", which may have`},
		{"csv", semicolons + "b;;0;1.003.600;1;512;\n", "without thousands separators"},
		{"csv", semicolons + "b;;0;1;1;2.000;\n", `line 3: memory_mib is "2.000"; it must be a whole number`},
		{"csv", "PK\x03\x04\x14\x00", "spreadsheet (.xlsx"},
		{"csv", "\xd0\xcf\x11\xe0\xa1\xb1", "Excel workbook"},
		{"azure", sqliteMagic, "--format azure-packing"},
		{"csv", good + "\x00\x00", "line 3: not UTF-8 text"},
		{"csv", inUTF16("\ufeff"+good, binary.LittleEndian) + "b", "line 3: not UTF-8 text"},
		{"csv", inUTF16(good, binary.LittleEndian), "line 1: not UTF-8 text"},
		{"azure", "v,s,d,600,300,1,1,1,Unknown,1,1\n", "line 1: vmdeleted is 300, before the VM's start at 600"},
		{"azure", "v,s,d,0,300,1,1,1,1,1,Unknown\n", "other orders need a header"},
		{"eucalyptus", "START 5 a n 1\nSTOP 4 a\n", "line 2: the time is 4, before"},
		{"eucalyptus", "STOP 9 a\nSTART 5 a n 1\n", "line 2: the time goes backwards"},
		{"eucalyptus", "STOP 4 a\n", "no VMs; skipped STOP lines"},
	} {
		got := convert(t, tt.format, save(t, tt.in))
		if !strings.HasPrefix(got, "error: ") || !strings.Contains(got, tt.want) {
			t.Errorf("%s %.120q: %.200s\nwant the error %s", tt.format, tt.in, got, tt.want)
		}
	}
}

func TestCompressed(t *testing.T) {
	t.Parallel()
	var rows string
	for n := range 40 {
		rows += fmt.Sprintf("vm%d,,%d,%d,1,512,spot\n", n, n, n*n)
	}
	for _, program := range []string{"gzip", "bzip2", "xz", "zstd"} {
		t.Run(program, func(t *testing.T) {
			cmd := exec.Command(program, "-c")
			cmd.Stdin = strings.NewReader(header + rows)
			packed, err := cmd.Output()
			if errors.Is(err, exec.ErrNotFound) {
				tier.Missing(t, "%s is not installed", program)
			}
			if got := convert(t, "csv", save(t, string(packed))); err != nil || got != rows {
				t.Fatalf("%s, %v", got, err)
			}
			for n := len(packed) - 1; n > 8; n -= 1 + (len(packed)-n)/8 {
				err := readText(t.Context(), "", bytes.NewReader(packed[:n]), func(in *text) error {
					return readCSV(in, &Reader{})
				})
				if err == nil || !strings.Contains(err.Error(), "the "+program+" stream is truncated") {
					t.Errorf("the first %d of %d bytes: %v", n, len(packed), err)
				}
			}
		})
	}
}

// TestLongTrace is not parallel, because it measures the heap.
func TestLongTrace(t *testing.T) {
	const count = 12*chunkSize + 5
	arrival := func(n int) int { return n * 7919 % 1000 }
	var b bytes.Buffer
	z, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed)
	io.WriteString(z, header)
	for n := range count {
		fmt.Fprintf(z, "%07d,a%d,%d,,%d,512,spot\n", n, n%3, arrival(n), n+1)
	}
	z.Close()
	path := save(t, b.String())
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	before := heap()
	r, err := Open(t.Context(), path, "csv")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if grown := heap() - before; grown > 10*count {
		t.Errorf("%d VMs take %d bytes", count, grown)
	}
	vms := all(t, r)
	if len(vms) != count || r.Len() != count {
		t.Fatalf("%d VMs, Len %d; want %d", len(vms), r.Len(), count)
	}
	for i, vm := range vms {
		n := vm.CPUs - 1
		want := VM{fmt.Sprintf("%07d", n), fmt.Sprint("a", n%3), time.Duration(arrival(n)) * time.Second, Forever,
			n + 1, 512, cloud.Devices{}, true, "", ""}
		if last := vms[max(i, 1)-1]; vm != want ||
			i > 0 && (last.Arrival > vm.Arrival || last.Arrival == vm.Arrival && last.ID >= vm.ID) {
			t.Fatalf("%v follows %v", vm, last)
		}
	}
	if err := r.Rewind(); err != nil || !slices.Equal(all(t, r), vms) {
		t.Errorf("the second pass differs; %v", err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Open(ctx, path, "csv"); !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled: %v", err)
	}
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	if _, err := Open(t.Context(), path, "csv"); err == nil || !strings.Contains(err.Error(), "TMPDIR") {
		t.Errorf("without a temporary directory: %v", err)
	}
}

func TestPacking(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "packing.sqlite")
	change := func(script string) {
		db, err := sqlite.Open(path, time.Second)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(db.Script(script), db.Close()); err != nil {
			t.Fatal(err)
		}
	}
	change(`CREATE TABLE vmType (id, vmTypeId, machineId, core, memory, hdd, ssd, nic);
		INSERT INTO vmType (vmTypeId, machineId, core, memory) VALUES
			(0, 1, 0.5, 0.5), (0, 2, 0.020833334, 0.015625), (1, 2, 1, 1);
		CREATE TABLE vm (vmId, tenantId, vmTypeId, priority, starttime, endtime);
		INSERT INTO vm VALUES (7, 3, 1, 1, 0.5, 0.75), (8, 4, 0, 0, -138.9, NULL), (9, 4, 0, 0, -2, 1e-5)`)
	const want = "8,4,0,,2,6144,on-demand\n9,4,0,0.864,2,6144,on-demand\n7,3,43200,21600,96,393216,spot\nsizes"
	if got := convert(t, "azure-packing", path); !strings.HasPrefix(got, want) {
		t.Errorf("%s\nwant:\n%s", got, want)
	}
	change(`UPDATE vm SET vmTypeId = 5 WHERE vmId = 9`)
	if got := convert(t, "azure-packing", path); got != `error: vmId 9: vmTypeId "5" is not in the table vmType` {
		t.Error(got)
	}
	if err := os.Truncate(path, 5000); err != nil {
		t.Fatal(err)
	}
	if got := convert(t, "azure-packing", path); !strings.Contains(got, "malformed") {
		t.Errorf("truncated: %s", got)
	}
}

func TestNodes(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		"name,zone,vcpus,memory_mib\nn1,z,8,1024\nn2,,4,512\n":       "[{n1 z 8 1024} {n2  4 512}]",
		"\ufeffmemory_mib;vcpus;name;rack\r\n1024;8;n1;r\r\n;;;\r\n": "[{n1  8 1024}]",
		"sn,cpu_milli,memory_mib,gpu,model\nn,32500,262144,0,\n":     "[{n  32 262144}]",
		"name,vcpus,memory_mib\nn,1,1\nn,1,1\n":                      `line 3: node "n" is already on line 2`,
		"name,vcpus,memory_mib\nb\xfcro,1,1\n":                       "line 2: not UTF-8 text; save it as UTF-8",
		"name,vcpus,memory_mib\n# b\xfcro\nn,1,1\n":                  "[{n  1 1}]",
		"name,vcpus,memory_mib\n,1,1\n":                              "line 2: name is empty",
		"name,vcpus,memory_mib\n":                                    "no nodes",
		header:                                                       "line 1: no column name",

		"name,vcpus,memory_mib\n#m,1,1\n# 19\" rack\nn,1,1\n": "[{n  1 1}] [skipped lines that start with #: 2,",
		"zone,name,vcpus,memory_mib\nz,n,1,1\n,Sum,1,1\n":     "line 3: looks like a row of totals",
		"name,vcpus,memory_mib\na,1,1\nb,1,2\nSomme,2,3\n":    `"Somme" is as large as all others`,
		"name,count,vcpus,memory_mib\nn,10,1,1\n":             `ignored columns: "count"`,
		"name,vcpus,memory_mib,\nn,1,1,z\n":                   "a column that has no name: 1,",
	} {
		list, err := ReadNodes(t.Context(), save(t, in))
		nodes, notes := list.Nodes, list.Notes
		if got := strings.ReplaceAll(fmt.Sprint(nodes, notes, err), " { 0}", ""); !strings.Contains(got, want) {
			t.Errorf("%q: %s, want %s", in, got, want)
		}
	}
}

func TestSWFWithColumnNames(t *testing.T) {
	t.Parallel()
	in := strings.Repeat("Name ", swfFields) + "\n=1 0 5 10 4 -1 512 8 60 2048 1 7 1 -1 1 -1 -1 -1\n"
	if got := convert(t, "swf", save(t, in)); !strings.Contains(got, "'=1,7,0,10,4,8,") {
		t.Error(got)
	}
}

// FuzzParsers checks that whatever a parser accepts is valid, and survives eucad's own format.
func FuzzParsers(f *testing.F) {
	for _, seed := range []string{
		header + "a,x,1.5,,1,512,spot\n",
		inUTF16("\ufeff"+header+"\"a\",x,1,2,1,512,\r\n", binary.LittleEndian),
		"v;s;d;0;300;1;1;1;Unknown;>24;1,75\n",
		"arrival_seconds,lifetime_seconds,vcpus,memory_mib,Tag:a\n0,,1,1,b\n",
		"name,cpu_milli,memory_mib,qos,creation_time,deletion_time\np,1,0,BE,-1,1E+03\n",
		"; c\n1 0 5 10 4 -1 512 8 60 2048 1 7 1 -1 1 -1 -1 -1\n",
		"START 1 a n 2\nSTOP 2 a\nSTART 3 a n 1\n",
		"sn,cpu_milli,memory_mib\nn,1000,1\n",
		"\v\n\u00a0",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, in []byte) {
		parse := func(in []byte, parser func(*text, *Reader) error) ([]VM, error) {
			r := &Reader{}
			defer r.Close()
			err := readText(t.Context(), "", bytes.NewReader(in), func(in *text) error { return parser(in, r) })
			if err := errors.Join(err, r.Rewind()); err != nil {
				return nil, err
			}
			vms := all(t, r)
			for n := range vms {
				vms[n].ID, vms[n].Account = "vm", "" // white space around names is not kept
				vms[n].Tags = ""
			}
			return vms, nil
		}
		nodes := func(in *text, r *Reader) error {
			_, err := readNodes(in, r)
			return err
		}
		for _, parser := range []func(*text, *Reader) error{readCSV, readAzure, readOpenb, readSWF, readEucalyptus,
			nodes} {
			vms, _ := parse(in, parser)
			var b bytes.Buffer
			s := &sorter{}
			for _, vm := range vms {
				s.chunk = append(s.chunk, record{VM: vm})
			}
			if err := Write(&b, s); err != nil {
				t.Fatal(err)
			}
			if again, err := parse(b.Bytes(), readCSV); err != nil || !slices.Equal(again, vms) {
				t.Fatalf("%v became %v, %v", vms, again, err)
			}
		}
	})
}
