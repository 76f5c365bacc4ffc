package parameter

import (
	"maps"
	"slices"
	"strconv"
	"testing"
)

func TestTables(t *testing.T) {
	for _, pack := range []string{"postgres15", "postgres16", "postgres17", "postgres18", "mysql8.0", "mysql8.4"} {
		all := List("aurora", pack)
		for at, d := range all {
			if !slices.Contains([]string{"boolean", "integer", "float", "string", "list"}, d.Type) {
				t.Errorf("%s: %s has the type %q", pack, d.Name, d.Type)
			}
			if index(all, d.Name) != at {
				t.Errorf("%s: %s is listed twice", pack, d.Name)
			}
			if err := d.Check(d.Default); err != nil && d.Default != "" {
				t.Errorf("%s: the default of %s: %v", pack, d.Name, err)
			}
		}
	}
}

func TestCheck(t *testing.T) {
	for _, tt := range []struct {
		kind, allowed string
		good, bad     []string
	}{
		{"integer", "-1-100", []string{"-1", "100", "{DBInstanceVCPU*2}"},
			[]string{"-2", "101", "", "1.5", "1e1", "0x1", "8MB", "{Other}", "{1/0}", "LEAST(1", "{1}x", "{inf}"}},
		{"integer", "0,64-128", []string{"0", "64"}, []string{"1"}},
		{"float", "0-1", []string{"0.5", "1e-3"}, []string{"NaN", "1.1"}},
		{"boolean", "0,1", []string{"0", "ON", "true"}, []string{"2", ""}},
		{"boolean", "1", []string{"on"}, []string{"off"}},
		{"string", "ROW,READ-COMMITTED", []string{"row", "READ-COMMITTED"}, []string{"READ", "ROW,ROW"}},
		{"string", "", []string{"SET NAMES 'utf8'", ""}, []string{"a\nb", "a\x00", "\xff", string(make([]rune, 3000))}},
		{"list", "a,b", []string{"a", "b, a", ""}, []string{"a,c", "a,/tmp/b"}},
	} {
		d := Definition{Type: tt.kind, Allowed: tt.allowed}
		for _, value := range slices.Concat(tt.good, tt.bad) {
			if err := d.Check(value); (err == nil) != slices.Contains(tt.good, value) {
				t.Errorf("%s in %q: Check(%.20q) = %v", tt.kind, tt.allowed, value, err)
			}
		}
	}
}

var formulas = map[string]float64{
	"{DBInstanceClassMemory/32768}":                         131072,
	"{DBInstanceClassMemory*3/4}":                           3 << 30,
	"LEAST({DBInstanceClassMemory/9531392}, 5000)":          450,
	"GREATEST(${DBInstanceVCPU*2},8)":                       8,
	"SUM({DBInstanceClassMemory/12038},-50003)":             306781,
	"GREATEST({log(DBInstanceClassMemory/805306368)*45},1)": 108,
}

func TestFormulas(t *testing.T) {
	for text, want := range formulas {
		if got, err := evaluate(text, 2, 4096); got != want || err != nil {
			t.Errorf("%s = %v, %v; want %v", text, got, err, want)
		}
	}
}

func TestResolve(t *testing.T) {
	set := map[string]string{"work_mem": "{DBInstanceVCPU}", "archive_command": "true", "apg_ccm_enabled": "1"}
	for engine, ssl := range map[string]string{"postgres": "1", "aurora-postgresql": "0"} {
		want := map[string]string{"work_mem": "64", forceSSL: ssl}
		if got := Resolve(engine, "postgres16", set, 2, 1024); !maps.Equal(got, want) {
			t.Errorf("%s gets %v, want %v", engine, got, want)
		}
	}
	if got := Resolve("postgres", "postgres17", map[string]string{forceSSL: "Off"}, 2, 1024); got[forceSSL] != "0" {
		t.Errorf("got %v, want TLS to be optional", got)
	}
}

func FuzzFormula(f *testing.F) {
	for text := range formulas {
		f.Add(text)
	}
	d, _ := Find(List("postgres", "postgres17"), "work_mem")
	f.Fuzz(func(t *testing.T, text string) {
		got, ok := Resolve("postgres", "postgres17", map[string]string{d.Name: text}, 2, 1024)[d.Name]
		if _, err := strconv.ParseInt(got, 10, 64); ok && (err != nil || d.Check(got) != nil) {
			t.Errorf("%q became %q, which is not allowed", text, got)
		}
	})
}
