package names

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"eucad/net/dns/hosted"
	"eucad/roles/plan"
	"eucad/store/base/trouble"
)

func setText(text string) hosted.Data {
	return hosted.Data{Zones: map[string]*hosted.Zone{"Z": {Name: "a."}},
		Sets: map[string]hosted.Sets{"Z": {"row": {Name: "a.", Type: "TXT", Values: []string{text}}}}}
}

func TestJournal(t *testing.T) {
	o := Options{File: filepath.Join(t.TempDir(), "dns"), Troubles: &trouble.List{Quiet: true}}
	r := Open(o)
	wantSaved := func(lines int) string {
		t.Helper()
		r.save()
		text, _ := os.ReadFile(o.File)
		if got := strings.Count(string(text), "\n"); got != lines || len(o.Troubles.All()) > 0 ||
			!reflect.DeepEqual(Open(o).Catalog.Data(), r.Catalog.Data()) {
			t.Fatalf("the journal has %d lines, want %d: %.300s; %v", got, lines, text, o.Troubles.All())
		}
		return string(text)
	}
	r.Deliver(&plan.DNS{Whole: true, Data: setText("first")})
	wantSaved(1)
	r.Deliver(&plan.DNS{More: true, Data: setText(strings.Repeat("x", minAppended))})
	wantSaved(1) // the update is incomplete
	r.Deliver(&plan.DNS{Data: setText("second")})
	wantSaved(2)
	wantSaved(1) // the changes have outgrown the data

	os.Remove(o.File)
	r.Deliver(&plan.DNS{Data: setText("third")})
	if _, ok := r.save(); ok || len(o.Troubles.All()) != 1 {
		t.Error("a failed write was not reported")
	}
	text := wantSaved(1)

	os.WriteFile(o.File, []byte(text+`[{"Zones":{"Z":null}`), 0o600) // a crash in the middle of a write
	wantSaved(1)
	os.WriteFile(o.File, []byte("damaged\n"), 0o600)
	if r = Open(o); len(o.Troubles.All()) != 1 {
		t.Error("the damage was not reported")
	}
	r.Deliver(&plan.DNS{Whole: true, Data: setText("fourth")})
	wantSaved(1)
}
