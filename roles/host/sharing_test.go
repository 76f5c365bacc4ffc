package host

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/moby/sys/mountinfo"

	"eucad/net/linux"
	"eucad/roles/config"
	"eucad/store/base/file"
	"eucad/store/base/trouble"
	"eucad/store/cloud"
)

func TestUpgradedHostIsLikeANewOne(t *testing.T) {
	dir := t.TempDir()
	unpack := exec.Command("tar", "-xf", "../../scripts/model/testdata/released/9ad16c91.tar.gz", "-C", dir,
		"./head/node")
	if out, err := unpack.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	const kept = `{"upgraded":true}` // by the release after that one
	for name, saved := range map[string]time.Time{"running": time.Now(), "rebooted": time.Unix(1, 0)} {
		path := filepath.Join(dir, name, sharingFile)
		err := errors.Join(file.MakeDir(filepath.Dir(path), 0o711), file.Write(path, []byte(kept)),
			os.Chtimes(path, saved, saved))
		if err != nil {
			t.Fatal(err)
		}
	}
	site := fstest.MapFS{"etc/sysctl.conf": {Data: []byte("#net.ipv6.conf.all.forwarding=1\n")},
		"etc/sysctl.d/gateway.conf": {Data: []byte("net.ipv4.ip_forward = 1")}}
	for name, unrecorded := range map[string]bool{"head": true, "running": true, "rebooted": false, "new": false} {
		for range 2 {
			c := config.Config{Dir: filepath.Join(dir, name)}
			s, err := openSharing(c)
			if err := errors.Join(err, file.MakeDir(filepath.Join(c.Dir, "node", "volumes"), 0o711)); err != nil {
				t.Fatal(err)
			}
			if s.routing() != linux.RoutingAuto || s.limit(cloud.Capacity{MemoryMiB: 4000}, 1000).MemoryMiB != 3000 {
				t.Errorf("%s: %+v differs from a new host", name, s)
			}
			plain, gateway := s.unrecordedForwarding(fstest.MapFS{}, c.Dir), s.unrecordedForwarding(site, c.Dir)
			if plain != (linux.Families{IPv4: unrecorded, IPv6: unrecorded}) || gateway != (linux.Families{IPv6: unrecorded}) {
				t.Errorf("%s: the unrecorded forwarding is %+v, and on a gateway %+v", name, plain, gateway)
			}
			if unrecorded = false; s.save(c.Dir) != nil {
				t.Fatal("cannot save the settings")
			}
		}
	}
}

func TestSettingsAreSavedLater(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		h := &host{dir: filepath.Join(dir, "node"), troubles: &trouble.List{Quiet: true}}
		h.sharing.Routing = "on"
		if err := os.WriteFile(h.dir, nil, 0o600); err != nil { // in the directory's way
			t.Fatal(err)
		}
		time.AfterFunc(time.Second, func() {
			if err := os.Remove(h.dir); err != nil || len(h.troubles.All()) != 1 {
				t.Errorf("while it cannot be saved: %v, %v", h.troubles.All(), err)
			}
		})
		h.applySharing(t.Context())
		if s, err := loadSharing(dir); s.Routing != "on" || len(h.troubles.All()) != 0 {
			t.Errorf("saved: %+v, %v, %v", s, h.troubles.All(), err)
		}
	})
}

func TestLimitedCapacity(t *testing.T) {
	for _, tt := range []struct {
		name string
		config.Sharing
		reserved, cpus, memory int
	}{
		{"default", config.Sharing{}, 1000, 8, 3000},
		{"nothing left", config.Sharing{}, 5000, 8, 0},
		{"all", config.Sharing{Memory: config.MemoryAll}, 1000, 8, 4000},
		{"limits", config.Sharing{CPUs: []int{2, 5}, Memory: 2000}, 1000, 2, 2000},
		{"more than is left", config.Sharing{Memory: 3500}, 1000, 8, 3000},
	} {
		got := sharing{Sharing: tt.Sharing}.limit(cloud.Capacity{CPUs: 8, MemoryMiB: 4000}, tt.reserved)
		if got.CPUs != tt.cpus || got.MemoryMiB != tt.memory {
			t.Errorf("%s: %+v, want %d CPUs and %d MiB", tt.name, got, tt.cpus, tt.memory)
		}
	}
}

func TestNetworkFileSystems(t *testing.T) {
	for _, tt := range []struct {
		mount           string
		volumes, sqlite bool // are safe
	}{
		{"xfs /dev/sda1 rw,attr2,inode64", true, true},
		{"nfs4 files:/pool rw,vers=4.2,hard,proto=tcp,local_lock=none", true, false},
		{"nfs files:/pool rw,vers=3,hard,nolock,local_lock=all", false, false},
		{"nfs files:/pool rw,vers=3,hard,local_lock=flock", false, false},
		{"nfs files:/pool rw,vers=3,hard,local_lock=posix", true, false},
		{"lustre 10.0.0.1@o2ib:/work rw,checksum,flock,lazystatfs", true, false},
		{"lustre 10.0.0.1@o2ib:/work rw,checksum,localflock,lazystatfs", false, false},
		{"lustre 10.0.0.1@o2ib:/work rw,noflock", false, false},
		{"cifs //files/pool rw,vers=3.1.1,nobrl", false, false},
		{"ceph 10.0.0.1:/ rw,name=eucad,acl", true, false},
	} {
		all, err := mountinfo.GetMountsFromReader(strings.NewReader("90 29 0:52 / /srv rw shared:1 - "+tt.mount), nil)
		if err != nil {
			t.Fatal(err)
		}
		if v, s := lockProblem(*all[0]), sqliteProblem(*all[0]); (v == nil) != tt.volumes || (s == nil) != tt.sqlite {
			t.Errorf("%s: volumes: %v; SQLite: %v", tt.mount, v, s)
		}
	}
	if m, err := mountOf("/proc/self/not/created/yet"); m.FSType != "proc" {
		t.Errorf("mountOf = %+v, %v; want proc", m, err)
	}
}
