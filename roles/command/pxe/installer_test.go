package pxe

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"eucad/api/admin"
	"eucad/scripts/tier"
)

const machinePath = "/machine/02:00:00:00:00:01/"

// serveOneMachine serves on loopback to one approved machine, and returns how to GET a path.
func serveOneMachine(t *testing.T, o Options) (s *server, get func(path string) string) {
	dir, err := os.MkdirTemp("", "eucad") // a socket's path has at most 108 bytes
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	c := admin.Cloud{Hosts: []admin.Host{{Name: "head", Zone: "z", Head: true, Address: "192.0.2.254:8774"}}}
	c.FrontEnd = "front"
	l, err := net.Listen("unix", filepath.Join(dir, "eucad.sock"))
	if err != nil {
		t.Fatal(err)
	}
	front := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(c)
	})}
	go front.Serve(l)
	t.Cleanup(func() { front.Close() })

	s = &server{Options: o, register: Register(dir), api: admin.NewClient(dir), own: netip.MustParsePrefix("127.0.0.1/8")}
	web := httptest.NewUnstartedServer(s.handler())
	s.Port = web.Listener.Addr().(*net.TCPAddr).Port
	web.Start()
	t.Cleanup(web.Close)
	if _, err := s.register.Approve(t.Context(), c, Machine{MAC: "02:00:00:00:00:01", Name: "new"}, false); err != nil {
		t.Fatal(err)
	}
	return s, func(path string) string {
		t.Helper()
		res, err := http.Get(web.URL + path)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		body, _ := io.ReadAll(res.Body)
		return string(body)
	}
}

func TestFirmware(t *testing.T) {
	t.Parallel()
	archive := filepath.Join(t.TempDir(), "any name")
	if err := os.WriteFile(archive, []byte("the firmware"), 0o600); err != nil {
		t.Fatal(err)
	}
	s, get := serveOneMachine(t, Options{Firmware: archive, Mirror: "http://mirror.example/debian", Suite: "bookworm"})
	for _, tt := range [][2]string{
		{machinePath + "boot", " initrd=initrd.gz initrd=firmware.cpio.gz auto=true "},
		{machinePath + "boot", "/initrd.gz\ninitrd http://" + s.address() + "/firmware.cpio.gz\nboot\n"},
		{"/firmware.cpio.gz", "the firmware"},
		{machinePath + "preseed", "\nd-i apt-setup/non-free-firmware boolean true\n"},
		{machinePath + "finish", "bookworm main non-free-firmware >"},
	} {
		if got := get(tt[0]); !strings.Contains(got, tt[1]) {
			t.Errorf("%s lacks %q:\n%s", tt[0], tt[1], got)
		}
	}
	_, get = serveOneMachine(t, Options{})
	got := get(machinePath + "boot")
	if strings.Contains(got, "firmware") || !strings.HasSuffix(got, "initrd.gz\nboot\n") {
		t.Errorf("without firmware:\n%s", got)
	}
}

// The script runs in busybox, as in the installer. Functions stand in for the installer's commands.
func TestDiskScript(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("busybox"); err != nil {
		tier.Missing(t, "needs busybox")
	}
	s, get := serveOneMachine(t, Options{})
	for _, tt := range []struct{ disk, volumes, problem string }{
		{"", "", "no built-in disk was found"},
		{"/dev/sda", "", ""},
		{"/dev/sda", "old:/dev/sda2 old:/dev/sda3 data:/dev/sdb data:/dev/sdc :/dev/sdd :/dev/sda4", ""},
		{"/dev/sda", "old:/dev/sda2 old:[unknown]", ""},
		{"/dev/sda /dev/sdb", "old:/dev/sda2 old:/dev/sdb", ""},
		{"/dev/sda", "a+b:/dev/sdaa1 a+b:/dev/sda2", "LVM volume group a+b spans /dev/sda and /dev/sdaa1"},
		{"/dev/nvme0n1", "old:/dev/nvme0n1p2 old:/dev/nvme0n10", "spans /dev/nvme0n1 and /dev/nvme0n10"},
	} {
		get(machinePath + "boot")
		script := "get() { echo " + tt.disk + "; }; lvm() { printf '  %s\\n' " + tt.volumes + "; }\n" +
			"alias debconf-get=get debconf-set=: list-devices=:\n" + get(machinePath+"disk")
		cmd := exec.Command("busybox", "sh", "-c", script)
		cmd.Env = []string{"PATH=" + os.Getenv("PATH")} // no proxy
		out, err := cmd.CombinedOutput()
		all, listErr := s.register.List(t.Context())
		if listErr != nil {
			t.Fatal(listErr)
		}
		if got := all[0].Problem; (err != nil) != (tt.problem != "") || (got == "") != (tt.problem == "") ||
			!strings.Contains(got, tt.problem) {
			t.Errorf("%+v: reported %q; the script ended with %v: %s", tt, got, err, out)
		}
	}
}
