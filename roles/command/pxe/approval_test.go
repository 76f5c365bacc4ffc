package pxe

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"eucad/api/admin"
)

const first, second = "02:00:00:00:00:01", "02:00:00:00:00:02"

// A site is a front end with a --machines file.
type site struct {
	*server
	t *testing.T
}

func newSite(t *testing.T) *site {
	dir, err := os.MkdirTemp("", "pxe") // a socket's path has at most 108 bytes
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	l, err := net.Listen("unix", filepath.Join(dir, "eucad.sock"))
	if err != nil {
		t.Fatal(err)
	}
	front := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		c := admin.Cloud{Hosts: []admin.Host{{Name: "head", Zone: "z", Head: true, Address: "192.0.2.254:8774"}}}
		c.FrontEnd = "front"
		json.NewEncoder(w).Encode(c)
	})}
	go front.Serve(l)
	t.Cleanup(func() { front.Close() })
	return &site{t: t, server: &server{Options: Options{Dir: dir, Machines: filepath.Join(dir, "machines")}}}
}

func (s *site) save(text string) {
	if err := os.WriteFile(s.Machines, []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
}

// start starts eucad pxe with a file, and compares the error.
func (s *site) start(text, want string) {
	s.t.Helper()
	s.save(text)
	s.server = &server{Options: s.Options, register: Register(s.Dir), api: admin.NewClient(s.Dir),
		own: netip.MustParsePrefix("192.0.2.254/24")}
	if err := s.followMachines(s.t.Context()); !strings.Contains(fmt.Sprint(err), want) {
		s.t.Errorf("%q: got %v, want %s", text, err, want)
	}
}

func (s *site) has(want string) {
	s.t.Helper()
	all, err := s.register.List(s.t.Context())
	var got []string
	for _, m := range all {
		got = append(got, strings.TrimSpace(string(m.State)+" "+m.Name))
	}
	if err != nil || strings.Join(got, ", ") != want {
		s.t.Errorf("the machines are %q, %v; want %s", got, err, want)
	}
}

func (s *site) boots(mac string, installer bool) {
	s.t.Helper()
	w := httptest.NewRecorder()
	s.handler().ServeHTTP(w, httptest.NewRequest("GET", "/machine/"+mac+"/boot", nil))
	if strings.Contains(w.Body.String(), "/installer/linux") != installer {
		s.t.Errorf("%s: want the installer: %t, got %s", mac, installer, w.Body)
	}
}

func TestApprovalFollowsTheFile(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.start("\ufeff"+first+" a\r\n02-00-00-00-00-02 b z\r\n"+first+" a", "<nil>")
	s.has("approved a, approved b")
	s.start(first+" b\n"+second+" a", "<nil>")
	s.has("approved b, approved a")
	s.start(first+" a\n# "+second+" b", "<nil>")
	s.has("approved a, waiting")
	s.boots(second, false)

	s.save("#" + first + " a\n" + second + " b\nnonsense") // edited while the server runs
	s.boots(first, false)
	s.boots(second, false)
	s.save(second + " b")
	s.boots(first, false)
	s.boots(second, true)

	if m, err := s.register.Withdraw(t.Context(), second); err != nil || !m.Listed {
		t.Errorf("withdraw: %+v, %v", m, err)
	}
	s.save(first + " a\n" + second + " b")
	s.boots(second, false)
	s.has("approved a, waiting")
	if _, err := s.register.Withdraw(t.Context(), second); err == nil {
		t.Error("a machine without approval was withdrawn")
	}
}

func TestApprovalByCommandOutlivesTheFile(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.start("", "<nil>")
	var c admin.Cloud
	c.FrontEnd = "front"
	if _, err := s.register.Approve(t.Context(), c, Machine{MAC: first}, false); err != nil {
		t.Fatal(err)
	}
	s.start(second+" b", "<nil>")
	s.has("approved node-000001, approved b")
}

func TestHugeMachinesFileIsRefused(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.start(first+" a\n", "<nil>")
	if err := os.Truncate(s.Machines, 1<<40); err != nil {
		t.Fatal(err)
	}
	if err := s.followMachines(t.Context()); !strings.Contains(fmt.Sprint(err), "larger than 4 MiB") {
		t.Errorf("error = %v", err)
	}
}

func TestRefusedMachinesFileChangesNothing(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for line, want := range map[string]string{
		second:                "line 2: expected MAC NAME",
		"02:00:00:00:02 b":    `line 2: "02:00:00:00:02" is not a MAC address`,
		"02-00-00-00-00-01 b": "line 2: " + first + " is listed twice",
		second + " A":         "line 2: the name A is used twice",
		second + " head":      "line 2: ",
		second + " b nowhere": "line 2: ",
	} {
		s.start(first+" a\n"+line, want)
		s.has("")
	}
}
