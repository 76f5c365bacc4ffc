package deploy

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"eucad/api/admin"
	"eucad/roles/config"
)

func TestTemplateOfFrontEnd(t *testing.T) {
	t.Parallel()
	c := config.Config{Dir: t.TempDir(), Database: "postgres://db1,db2/eucad?sslrootcert=/etc/db.pem",
		DatabasePasswordFile: "/etc/password"}
	if err := c.RecordDatabase(); err != nil {
		t.Fatal(err)
	}
	conf := Conf("EUCAD_ROLE=all\nEUCAD_PEER_LISTEN=10.0.0.1:8774\nEUCAD_LISTEN=10.0.0.1:8773\nEUCAD_POLICY=greedy\n" +
		"EUCAD_CONSOLE=127.0.0.1:8780\nEUCAD_PRICES=/etc/prices\nEUCAD_SLA=/etc/sla\n#PGUSER=x\nAWS_SECRET_ACCESS_KEY=s\n")
	got, err := readTemplate(conf, c.Dir, Target{Settings: map[string]string{"sla": "/srv/sla"}})
	want := "{map[console:127.0.0.1:8780 database-password-file:/etc/password listen:0.0.0.0:8773 policy:greedy " +
		"prices:/etc/prices serial-ssh:] [/etc/password /etc/prices /etc/db.pem] AWS_SECRET_ACCESS_KEY=s\n}"
	if fmt.Sprint(got) != want || err != nil {
		t.Errorf("template = %v, %v; want %s", got, err, want)
	}
}

func TestFilesOfFrontEnd(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "new dir", "file")
	for _, step := range []struct{ function, input, refusal, content string }{
		{"place", "A=1\nB=2\n", "", "A=1\nB=2\n"},
		{"place", "A=1\nB=2\n", "", "A=1\nB=2\n"},
		{"place", "other", "differs", "A=1\nB=2\n"},
		{"environment", "A=\"x \\\" $y\"\nC=3\n", "", "B=2\nA=\"x \\\" $y\"\nC=3\n"},
	} {
		_, err := local.run(t.Context(), strings.NewReader(step.input), step.function, path)
		if (err != nil) != (step.refusal != "") || !strings.Contains(fmt.Sprint(err), step.refusal) {
			t.Fatalf("%+v: %v", step, err)
		}
		content, _ := os.ReadFile(path)
		files, _ := os.ReadDir(filepath.Dir(path))
		if info, err := os.Stat(path); string(content) != step.content || len(files) != 1 || info.Mode() != 0o600 {
			t.Fatalf("%+v: the file has %q (%v), among %v", step, content, err, files)
		}
	}
}

// The hosts here are shell commands, because a real upgrade needs systemd and two packages.
func TestUpgradeHandsOver(t *testing.T) {
	t.Parallel()
	var mu sync.Mutex
	var steps []string
	fronts := []admin.FrontEnd{{Name: "a", Leader: true}, {Name: "b"}, {Name: "c"}}
	for i := range fronts {
		fronts[i].Version, fronts[i].Alive = "0.10.0", true
	}
	c := admin.Cloud{Terms: admin.Terms{FrontEnd: "a", Version: "0.10.0", Shared: true}}
	dir := t.TempDir()
	l, err := net.Listen("unix", filepath.Join(dir, "eucad.sock"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		var answer any = fronts
		switch r.URL.Path {
		case "/cloud":
			answer = c
		case "/front-ends/handover":
			for i := range fronts {
				if fronts[i].Leader = fronts[i].Name == r.FormValue("to"); fronts[i].Leader {
					answer = fronts[i]
				}
			}
		}
		json.NewEncoder(w).Encode(answer)
	}))
	d := &Deployment{api: admin.NewClient(dir), frontEnds: slices.Clone(fronts),
		SSH: `sh -c 'shift $(($# - 2)); printf "%s\n" name=$1 active=yes free=9999' ssh`,
		Tell: func(p Progress) {
			mu.Lock()
			defer mu.Unlock()
			if !strings.HasPrefix(p.Step, "has") && p.Step != "checking" {
				steps = append(steps, p.Host+": "+p.Step)
			}
		}}
	err = d.roll(t.Context(), c, waves(c, d.frontEnds, false), change{
		due:     func(admin.Host) bool { return true },
		version: func(facts) (string, error) { return "0.11.0", nil },
		do: func(j *job) error {
			mu.Lock()
			defer mu.Unlock()
			if frontEnd(fronts, j.Host).Leader {
				t.Errorf("%s is restarted while it leads", j.Host)
			}
			fronts[j.Host[0]-'a'].Version = "0.11.0"
			return nil
		}})
	want := []string{"b: creating a backup", "b: installing eucad 0.11.0", "c: installing eucad 0.11.0",
		"a: handing the lead over to b", "a: installing eucad 0.11.0"}
	if err != nil || !slices.Equal(steps, want) {
		t.Errorf("steps = %q, %v; want %q", steps, err, want)
	}

	// A version that cannot lead must not reach a second standby.
	var changed []string
	d.frontEnds = slices.Clone(fronts)
	err = d.roll(t.Context(), c, waves(c, d.frontEnds, true), change{
		due:     func(admin.Host) bool { return true },
		version: func(facts) (string, error) { return "0.10.0", nil },
		do: func(j *job) error {
			mu.Lock()
			defer mu.Unlock()
			f := &fronts[j.Host[0]-'a']
			f.Version, f.Problem, changed = "0.10.0", "a newer eucad has migrated the store", append(changed, j.Host)
			return nil
		}})
	if err == nil || !slices.Equal(changed, []string{"a"}) {
		t.Errorf("a downgrade that cannot lead changed %q: %v", changed, err)
	}
}
