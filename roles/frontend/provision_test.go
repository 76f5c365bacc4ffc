package frontend

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/api/sigv4/sigv4test"
	"eucad/hyper"
	"eucad/roles/cluster"
	"eucad/roles/frontend/hosts"
	"eucad/roles/peer"
	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A poolSite is a front end with a real volume server, and a node that reaches it as another host.
type poolSite struct {
	*site
	pool                 string
	here                 *volume.Here
	node                 volume.For
	account, key, secret string
}

func newPoolSite(t *testing.T) *poolSite {
	p := &poolSite{pool: filepath.Join(t.TempDir(), "volumes"), here: &volume.Here{}}
	p.openPool(t)
	t.Cleanup(func() { p.here.Close() })
	head := cluster.NewLeases(nil, p.here)
	p.site = newSite(t, func(o *Options) { o.Zones, o.Head = []string{"az1"}, func(string) hosts.Head { return head } })
	up := volume.Snapshots{Client: p.join(peer.Cluster, "az1", "h1").Client}
	p.node = volume.For{Server: volume.There{Client: p.join(peer.Node, "az1", "n1").Client}, Host: "n1"}
	p.restart(func() { p.here.Cloud = up })
	p.write(func(tx store.Tx) error {
		a, _, _, err := admin.AddAccount(t.Context(), tx, "a", []string{"az1"})
		if err != nil {
			return err
		}
		key, secret, err := tx.NewAccessKey(t.Context(), a.ID)
		p.account, p.key, p.secret, a.Limits.Unlimited = a.ID, key.ID, secret, true
		return errors.Join(err, store.Accounts.Put(t.Context(), tx, a))
	})
	p.restart(func() {})
	return p
}

func (p *poolSite) openPool(t testing.TB) {
	t.Helper()
	var err error
	if p.here.Server, err = block.Open(block.Options{Dir: p.pool, Snapshots: p.here.Cloud}); err != nil {
		t.Fatal(err)
	}
}

// restart restarts the front end and the volume server, and calls meanwhile when both are down.
func (p *poolSite) restart(meanwhile func()) {
	p.t.Helper()
	p.stop()
	p.must(p.here.Close())
	meanwhile()
	p.openPool(p.t)
	p.start()
}

func (p *poolSite) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *poolSite) ec2(format string, args ...any) string {
	p.t.Helper()
	form := "Version=2016-11-15&Action=" + fmt.Sprintf(format, args...)
	r, err := sigv4test.Post("http://localhost/", form, p.key, p.secret)
	p.must(err)
	w := httptest.NewRecorder()
	p.f.API().ServeHTTP(w, r)
	return w.Body.String()
}

// await repeats a request until the answer contains want.
func (p *poolSite) await(want, format string, args ...any) {
	p.t.Helper()
	for end := time.Now().Add(2 * time.Minute); ; time.Sleep(50 * time.Millisecond) {
		got := p.ec2(format, args...)
		if strings.Contains(got, want) {
			return
		}
		if time.Now().After(end) {
			p.t.Fatalf("%s answers %s, want %s", format, got, want)
		}
	}
}

// launched adds a volume as a launch on the node does, and has the node create it.
func (p *poolSite) launched() hyper.Disk {
	p.t.Helper()
	v := cloud.Volume{ID: cloud.NewID("vol"), AccountID: p.account, Zone: "az1", SizeGiB: 1, Type: "gp3",
		State: cloud.VolumeInUse, Pool: cloud.PoolNetwork,
		VolumeAttachment: cloud.VolumeAttachment{InstanceID: "i-1", Holder: "n1", Epoch: 1}}
	p.write(func(tx store.Tx) error { return ec2.AddVolume(p.t.Context(), tx, &v) })
	d := hyper.Disk{ID: v.ID, SizeBytes: 1 << 30, Epoch: 1}
	p.must(p.node.Make(p.t.Context(), d))
	return d
}

// sector writes text, if there is any, to the first sector of a disk, and returns what is there then.
func (p *poolSite) sector(d hyper.Disk, text string) (string, error) {
	qemu, socket := net.Pipe()
	served := make(chan error, 1)
	go func() {
		served <- p.node.Serve(p.t.Context(), socket, d)
		socket.Close()
	}()
	var err error
	exchange := func(send []byte, n int) []byte {
		b := make([]byte, n)
		if err == nil && send != nil {
			_, err = qemu.Write(send)
		}
		if err == nil {
			_, err = io.ReadFull(qemu, b)
		}
		return b
	}
	request := func(kind byte) []byte {
		return binary.BigEndian.AppendUint32(append([]byte{0x25, 0x60, 0x95, 0x13, 0, 0, 0, kind}, make([]byte, 16)...), 512)
	}
	exchange(nil, 18)
	exchange([]byte("\x00\x00\x00\x03IHAVEOPT\x00\x00\x00\x01\x00\x00\x00\x00"), 10)
	if text != "" {
		exchange(fmt.Appendf(request(1), "%-512s", text), 16)
	}
	got := exchange(request(0), 16+512)[16:]
	qemu.Close()
	return strings.TrimSpace(string(got)), errors.Join(err, <-served)
}

func (p *poolSite) holds(d hyper.Disk, write, want string) {
	p.t.Helper()
	if got, err := p.sector(d, write); got != want || err != nil {
		p.t.Errorf("%s holds %.40q, %v; want %q", d.ID, got, err, want)
	}
}

func (p *poolSite) troubles() (all string) {
	for _, t := range p.f.DB().Troubles().All() {
		all += t.What + "\n"
	}
	return all
}

var madeID = regexp.MustCompile(`<(?:snapshot|volume)Id>(\w+-\w+)<`)

func (p *poolSite) create(format string, args ...any) string {
	p.t.Helper()
	answer := p.ec2(format, args...)
	m := madeID.FindStringSubmatch(answer)
	if m == nil {
		p.t.Fatalf("%s answers %s", format, answer)
	}
	return m[1]
}

// A head whose pool did not mount creates no volume again, and serves them when the pool is back.
func TestPoolNotMounted(t *testing.T) {
	t.Parallel()
	p := newPoolSite(t)
	attached := p.launched()
	p.holds(attached, "precious", "precious")
	detached := p.create("CreateVolume&AvailabilityZone=az1&Size=4&VolumeType=io2&Iops=100&MultiAttachEnabled=true")
	doomed := p.create("CreateVolume&AvailabilityZone=az1&Size=1")
	for _, id := range []string{detached, doomed} {
		p.await(">available<", "DescribeVolumes&VolumeId.1=%s", id)
	}

	p.restart(func() { p.must(os.Rename(p.pool, p.pool+".away")) })
	for _, d := range []hyper.Disk{attached, {ID: detached, SizeBytes: 4 << 30}} {
		if err := p.node.Make(t.Context(), d); !errors.Is(err, block.ErrMissing) {
			t.Errorf("a node asks for %s: %v", d.ID, err)
		}
		p.await(">impaired<", "DescribeVolumeStatus&VolumeId.1=%s", d.ID)
	}
	if got, err := p.sector(attached, ""); err == nil {
		t.Errorf("the guest reads %.20q", got)
	}
	p.await(">error<", "DescribeSnapshots&SnapshotId.1=%s", p.create("CreateSnapshot&VolumeId=%s", detached))
	p.ec2("DeleteVolume&VolumeId=%s", doomed)
	p.await("InvalidVolume.NotFound", "DescribeVolumes&VolumeId.1=%s", doomed)
	if all := p.troubles(); !strings.Contains(all, "the volumes of zone az1") {
		t.Errorf("the troubles are %q", all)
	}

	p.must(os.Rename(p.pool, p.pool+".empty"))
	p.must(os.Rename(p.pool+".away", p.pool))
	for _, id := range []string{attached.ID, detached} {
		p.await(">ok<", "DescribeVolumeStatus&VolumeId.1=%s", id)
	}
	p.must(p.node.Make(t.Context(), attached))
	p.holds(attached, "", "precious")
}

// After a restore, a missing volume is recreated from its snapshot, but not under a running guest.
func TestRestoreFromSnapshot(t *testing.T) {
	t.Parallel()
	p := newPoolSite(t)
	lost, kept := p.launched(), p.launched()
	for _, d := range []hyper.Disk{lost, kept} {
		p.holds(d, "old", "old")
		snapshot := p.create("CreateSnapshot&VolumeId=%s", d.ID)
		p.await(">completed<", "DescribeSnapshots&SnapshotId.1=%s", snapshot)
		p.holds(d, "new", "new")
	}
	var snapshots []cloud.Snapshot
	p.restart(func() { p.must(os.RemoveAll(filepath.Join(p.pool, lost.ID))) })
	p.write(func(tx store.Tx) (err error) {
		snapshots, err = ec2.Snapshots.All(t.Context(), tx)
		for _, s := range snapshots {
			v, _, verr := ec2.Volumes.Find(t.Context(), tx, s.VolumeID)
			if v.RestoreFrom = s.ID; v.ID == lost.ID {
				lost.Base = s.ID
			}
			err = errors.Join(err, verr, ec2.Volumes.Put(t.Context(), tx, v))
		}
		return err
	})
	p.await(lost.Base, "DescribeVolumes&VolumeId.1=%s", lost.ID)
	p.must(p.node.Make(t.Context(), lost))
	if _, err := p.sector(lost, ""); !errors.Is(err, hyper.ErrWritesLost) {
		t.Errorf("the guest that still runs gets %v", err)
	}
	p.must(p.node.Restarted(t.Context(), lost))
	p.holds(lost, "", "old")
	p.holds(kept, "", "new")
}

// A node on another host learns that its guest has lost writes.
func TestNodeLearnsOfLostWrites(t *testing.T) {
	t.Parallel()
	p := newPoolSite(t)
	d := p.launched()
	p.holds(d, "one", "one")
	p.restart(func() { // as a power loss leaves it
		path, about := filepath.Join(p.pool, d.ID, "about"), map[string]any{}
		b, err := os.ReadFile(path)
		p.must(errors.Join(err, json.Unmarshal(b, &about)))
		about["Boot"] = "an earlier one"
		b, err = json.Marshal(about)
		p.must(errors.Join(err, os.WriteFile(path, b, 0o600), os.Remove(filepath.Join(p.pool, d.ID, "flushed"))))
	})
	p.must(p.node.Make(t.Context(), d)) // as after a restart of the node's eucad
	if _, err := p.sector(d, ""); !errors.Is(err, hyper.ErrWritesLost) {
		t.Errorf("the guest gets %v", err)
	}
	if _, err := p.node.Lend(t.Context(), d, "", ""); !errors.Is(err, hyper.ErrWritesLost) {
		t.Errorf("a node that would resume it gets %v", err)
	}
	p.must(p.node.Restarted(t.Context(), d))
	p.holds(d, "", "one")
}

// A volume server is told when the snapshot that it copies to does not exist, here or on another host.
func TestCopyToUnknownSnapshot(t *testing.T) {
	t.Parallel()
	p := newPoolSite(t)
	for _, s := range []volume.Target{{Snapshots: p.f.Disks.Snapshots()}, {Snapshots: p.here.Cloud}} {
		write := s.WriteBlock(t.Context(), "snap-1", 0, make([]byte, block.BlockSize))
		end := s.End(t.Context(), "snap-1")
		if !errors.Is(write, block.ErrNoSnapshot) || !errors.Is(end, block.ErrNoSnapshot) {
			t.Errorf("%T: WriteBlock returns %v, End %v", s.Snapshots, write, end)
		}
	}
}

// Volumes larger than the pool's file system allows are refused.
func TestVolumeTooLarge(t *testing.T) {
	t.Parallel()
	p := newPoolSite(t)
	l, err := p.here.List(t.Context())
	p.must(err)
	limit := l.MaxSize >> 30
	if limit >= 65536 {
		t.Skip("the file system of the temporary directory takes the largest volume; ext4 does not")
	}
	for known := int64(0); known != limit; time.Sleep(10 * time.Millisecond) {
		p.must(p.f.DB().Read(t.Context(), func(rx store.Rx) (err error) {
			known, err = ec2.VolumeLimit(t.Context(), rx, "az1")
			return err
		}))
	}
	id := p.create("CreateVolume&AvailabilityZone=az1&VolumeType=gp3&Size=%d", limit)
	p.await(">available<", "DescribeVolumes&VolumeId.1=%s", id)
	for _, action := range []string{"CreateVolume&AvailabilityZone=az1&VolumeType=gp3", "ModifyVolume&VolumeId=" + id} {
		if got := p.ec2("%s&Size=%d", action, limit+1); !strings.Contains(got, fmt.Sprintf("maximum is %dGiB", limit)) {
			t.Errorf("%s answers %s", action, got)
		}
	}
}
