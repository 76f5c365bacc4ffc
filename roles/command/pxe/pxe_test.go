package pxe

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"

	"eucad/api/admin"
	"eucad/store/base/textfile"
)

// Nothing erases a machine, or gives it a token, but an approval; and that does so once.
func TestApproval(t *testing.T) {
	dir, ctx := t.TempDir(), t.Context()
	c := admin.Cloud{Hosts: []admin.Host{{Name: "head", Zone: "z", Head: true, Address: "192.0.2.254:8774"}}}
	c.FrontEnd = "front"
	front := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(map[string]any{"Hosts": c.Hosts, "token": "the token"})
	}))
	var err error
	front.Listener.Close()
	if front.Listener, err = net.Listen("unix", filepath.Join(dir, "eucad.sock")); err != nil {
		t.Fatal(err)
	}
	front.Start()
	defer front.Close()
	s := &server{register: Register(dir), api: admin.NewClient(dir), own: netip.MustParsePrefix("192.0.2.254/24")}
	s.list.read = true // the test applies the lists itself
	mac := "02:00:00:00:00:01"
	gets := func(what, want string) {
		t.Helper()
		w := httptest.NewRecorder()
		s.handler().ServeHTTP(w, httptest.NewRequest("GET", "/machine/"+mac+"/"+what, nil))
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %s, want %s", what, w.Body, want)
		}
	}
	approve := func(list, want string) {
		t.Helper()
		entries, _, _ := parseMachines(textfile.File{Text: list})
		if _, err := s.register.follow(ctx, c, entries, nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", list, err, want)
		}
	}
	gets("boot", "eucad node approve "+mac)
	gets("preseed", "it is waiting")
	gets("token", "it is waiting")
	approve(mac+" head", "has the name head")
	approve(mac+" a;b", "not a valid host name")
	approve(mac+" new y", "has no head")
	approve(mac+" new # the first", "<nil>")
	gets("boot", "hostname=new")
	gets("finish", " --join=192.0.2.254:8774")
	gets("token?cards=02:00:00:00:00:02,", "the token")
	approve(mac+" new", "<nil>") // as at the next start
	gets("token", "it is installed")
	gets("boot", "#!ipxe\nexit")
	mac = "02:00:00:00:00:02" // its other card
	gets("boot", "#!ipxe\nexit")
	mac = "02:00:00:00:00:03"
	approve(mac+" other", "<nil>")
	c.Hosts = append(c.Hosts, admin.Host{Name: "other"}) // it was installed by hand
	gets("boot", "#!ipxe\nexit")
}

func TestMirror(t *testing.T) {
	mirror := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.URL) }))
	defer mirror.Close()
	for _, base := range []string{"", "/debian"} {
		w := httptest.NewRecorder()
		files(mirror.URL+base).ServeHTTP(w, httptest.NewRequest("GET", "/%2e%2e/pool/a+b", nil))
		if w.Body.String() != base+"/pool/a+b" {
			t.Errorf("%s is asked for %s", base, w.Body)
		}
	}
}
