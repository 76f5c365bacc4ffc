package model

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"eucad/scripts/tier"
)

// A diskUser has an instance with a root volume, and knows what that should hold.
type diskUser struct {
	*cloud
	image, instance, root string
	content               disk
	writes                uint64
}

func newDiskUser(c *cloud) *diskUser {
	g := &diskUser{cloud: c}
	g.image, g.content = c.importImage("base", randomDisk(1))
	var volumes map[string]string
	g.instance, volumes = c.admin.launch(g.image)
	g.root = volumes[rootDevice]
	g.use()
	return g
}

// use checks the volume, and writes to it.
func (g *diskUser) use() {
	g.t.Helper()
	g.wantVolume(g.root, g.instance, g.content)
	g.withDisk(g.root, g.instance, g.writeNext)
}

// writeNext does not flush. After an error, the next call repeats the write.
func (g *diskUser) writeNext(d *guestDisk) error {
	at, b := int64(g.writes*7%128)<<12, randomBytes(g.writes, 4096)
	err := d.do(nbdWrite, at, b)
	if err == nil {
		g.content, g.writes = g.content.write(at, b), g.writes+1
	}
	return err
}

// restartWith restarts a process with other options for its pools, which are its last.
func (c *cloud) restartWith(p *process, options ...string) {
	p.stop(syscall.SIGTERM)
	if at := slices.IndexFunc(p.args, func(a string) bool { return strings.HasPrefix(a, "--volume") }); at >= 0 {
		p.args = p.args[:at]
	}
	p.args = append(p.args, options...)
	c.start(p)
}

func (a *account) awaitModification(volume, want string) {
	a.c.t.Helper()
	a.awaitState(volume, want, func() string {
		return a.ec2("DescribeVolumesModifications", "VolumeId.1="+volume).ModificationState
	})
}

// TestPools adds a disk, uses both, retires the first, and restores a backup that knows nothing of that.
func TestPools(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	a, g, first, second := c.admin, newDiskUser(c), c.firstPool(), c.secondPool()
	backup := c.backUpStore()
	c.wantCommandRefused("pool move --zone "+zone+" --to "+second, "only one volume pool", "--volume-pool")
	leave := c.smallDisk(second, 64)
	c.restartWith(c.head, "--volume-pool", second)
	c.wantParts(c.pool("map", "--type", "st1,gp2", "--to", second), "gp2,st1")
	for command, want := range map[string]string{
		"move --to " + second:                      "name the volumes",
		"move --zone x --to " + second:             "one of: " + zone,
		"move --to /nowhere " + g.root:             first + ", " + second,
		"move --to " + second + " vol-1":           "no volume",
		"move --type ssd --to " + second:           "not a volume type",
		"move --limit 5 --type gp3 --to " + second: "such as 100M",
		"move --type , --to " + second:             "--type is empty",
		"cancel " + g.root:                         "is not moving",
	} {
		c.wantCommandRefused("pool "+command, want)
	}
	cold := a.ec2("CreateVolume", "AvailabilityZone="+zone, "Size=125", "VolumeType=st1").VolumeID
	a.awaitVolume(cold, "available")
	c.wantOnlyIn(cold, second)

	t.Log("a full destination")
	leave(0)
	c.wantCommandRefused("pool move --to "+second+" "+g.root, "free space", "eucad pool cancel")
	g.use()
	c.pool("cancel")
	c.wantOnlyIn(g.root, first)
	leave(50)

	t.Log("ModifyVolume moves the data")
	c.pool("pause")
	a.ec2("ModifyVolume", "VolumeId="+g.root, "VolumeType=gp2")
	a.awaitModification(g.root, "optimizing")
	c.wantParts(c.pool("status"), g.root, "paused")
	c.wantParts(c.eucad("tasks"), g.root, "move to the pool "+second+" (paused)")
	c.wantParts(c.eucad("volume", "list", "--pool", first), g.root)
	c.wantParts(c.eucad("explain", g.root), "Its pool is "+first)
	c.pool("resume")
	a.awaitModification(g.root, "completed")
	c.wantOnlyIn(g.root, second)
	g.use()

	t.Log("a pool that has volumes is missed")
	c.restartWith(c.head)
	c.awaitVolumeStatus(a, g.root, "impaired")
	c.wantCommandRefused("check", second, "is missing")
	c.restartWith(c.head, "--volumes", second)
	c.awaitVolumeStatus(a, g.root, "ok")
	if out := c.pool("list"); strings.Count(out, zone) != 1 {
		t.Errorf("the empty pool is still listed:\n%s", out)
	}
	a.ec2("DeleteVolume", "VolumeId="+cold)
	c.wantCheckPasses()

	c.restoreStore(backup, true)
	g.use()
	c.wantCheckPasses()
	a.awaitVolume(a.ec2("CreateVolume", "AvailabilityZone="+zone, "Size=1").VolumeID, "available")

	t.Log("a pool with an orphan is not empty")
	c.restartWith(c.head, "--volumes", second, "--volume-pool", first)
	c.restoreStore(backup, false)
	c.wantParts(c.pool("list"), second+" has orphaned volumes (1)")
	c.wantCommandRefused("pool move --zone "+zone+" --to "+first, "orphaned volumes (1)")
	c.wantOnlyIn(g.root, first)
}

func TestMissingPoolIsNotCreated(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	typo := c.path("mnt/volums")
	c.restartWith(c.head, "--volume-pool", typo)
	doctor, _ := c.try("doctor", "--dir", c.head.dir, "--role", "cluster")
	c.wantParts(doctor, "the volume pool "+typo, "mount or create it")
	c.head.stop(syscall.SIGTERM)
	c.front.stop(syscall.SIGTERM)
	c.wantError("--role all --hypervisor sim --volumes "+typo, "the volume pool "+typo+" does not exist")
	if made := c.files("mnt"); len(made) > 0 {
		t.Errorf("eucad has created %v", made)
	}
}

// A restored store that has never heard of a pool does not replace a volume while that pool is unmounted.
func TestRestoreWithoutTheNewPool(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	g := newDiskUser(c)
	backup := c.eucad("backup", "--all", "--snapshot-volumes", "--to", t.TempDir())
	c.restartWith(c.head, "--volume-pool", c.secondPool())
	c.unmount("head/volumes2") // as if its disk were mounted only now
	c.pool("move", "--to", c.secondPool(), g.root)
	g.use()
	c.restartWith(c.head, "--volume-pool", c.secondPool()) // which closes the volume
	mount := c.unmount("head/volumes2")
	c.wantPoolRefused(c.admin, g.root)
	c.front.stop(syscall.SIGKILL)
	c.head.stop(syscall.SIGTERM)
	c.must(errors.Join(os.Rename(c.path("front/backup.key"), c.path("backup.key")), os.RemoveAll(c.front.dir)))
	c.restoreCloud("--key", c.path("backup.key"), backup)
	c.start(c.front)
	c.start(c.head)
	c.wantPoolRefused(c.admin, g.root)
	c.head.stop(syscall.SIGTERM)
	mount()
	c.start(c.head)
	g.use()
	c.awaitVolumeStatus(c.admin, g.root, "ok")
}

// The same holds once the pool that the backup knows has been retired.
func TestRestoreAfterTheSourceIsRetired(t *testing.T) {
	t.Parallel()
	c := newCloud(t).boot()
	g, third := newDiskUser(c), c.poolDir("head/third")
	_, other := c.admin.launch(g.image)
	backup := c.eucad("backup", "--all", "--snapshot-volumes", "--to", t.TempDir())
	c.restartWith(c.head, "--volume-pool", c.secondPool(), "--volume-pool", third)
	c.pool("move", "--to", c.secondPool(), g.root)
	c.pool("move", "--to", third, other[rootDevice])
	c.restartWith(c.head, "--volumes", third, "--volume-pool", c.secondPool())
	g.use()
	c.front.stop(syscall.SIGKILL)
	c.head.stop(syscall.SIGTERM)
	mount := c.unmount("head/volumes2")
	c.must(errors.Join(os.Rename(c.path("front/backup.key"), c.path("backup.key")), os.RemoveAll(c.front.dir)))
	c.restoreCloud("--key", c.path("backup.key"), backup)
	c.start(c.front)
	c.start(c.head)
	c.wantPoolRefused(c.admin, g.root)
	c.head.stop(syscall.SIGTERM)
	mount()
	c.start(c.head)
	g.use()
}

// TestMoveCrashes kills the volume server, and then the front end, before and after each effect of a move.
func TestMoveCrashes(t *testing.T) {
	tier.Require(t, tier.Long)
	t.Parallel()
	c := newCloud(t).withSecondPool()
	g := bootCrashing(c)
	for p, marks := range map[*process]string{c.head: g.root, c.front: "commit"} {
		for n, crashed := 1, true; crashed; n++ {
			to := c.otherPool(g.root)
			crashed = g.moveWithCrash(p, n, marks, to)
			c.wantOnlyIn(g.root, to)
		}
	}
	g.wantSound()
}

func TestMoveCrashesWithCeph(t *testing.T) {
	tier.Require(t, tier.Ceph)
	startCeph(t)
	c := newCloud(t)
	c.head.args = append(c.head.args, "--volume-pool", "rbd:eucad")
	g := bootCrashing(c)
	for _, step := range []string{"recorded", "created", "copied", "staged", "committed", "activated", "removed"} {
		for n, to := range []string{"rbd:eucad", c.firstPool()} {
			if !g.moveWithCrash(c.head, 1, "move: "+step, to) {
				t.Errorf("the move to %s has no step %s", to, step)
			}
			c.wantInCeph(g.root, n == 0)
		}
	}
	g.wantSound()
}

func bootCrashing(c *cloud) *diskUser {
	var err error
	c.binary, err = crashBinary()
	c.must(err)
	for _, p := range []*process{c.head, c.front} {
		p.env = append(p.env, "EUCAD_CRASH="+c.path(p.name+".crash"))
	}
	return newDiskUser(c.boot())
}

func (c *cloud) marks(p *process) []string {
	b, err := os.ReadFile(c.path(p.name + ".crash.log"))
	c.must(err)
	return slices.Collect(strings.Lines(string(b)))
}

// moveWithCrash moves the volume while it is written, and kills a process at its nth crash point with a text.
func (g *diskUser) moveWithCrash(p *process, n int, text, to string) (crashed bool) {
	g.pool("pause")
	g.pool("move", "--no-wait", "--to", to, g.root)
	d, err := g.openDisk(g.root, g.instance)
	g.must(err)
	defer d.Close()
	trigger := g.path(p.name + ".crash")
	g.must(os.WriteFile(trigger+".new", fmt.Appendf(nil, "%d %s", n, text), 0o600))
	g.must(os.Rename(trigger+".new", trigger))
	g.try("pool", "resume") // which the crash may interrupt
	g.await("the move has ended, or "+p.name, func() error {
		select {
		case <-p.exited:
			return nil
		default:
		}
		g.writeNext(d)
		if out, _ := g.try("pool", "status"); !strings.Contains(out, "no volume") {
			return errors.New(out)
		}
		return nil
	})
	g.must(os.Remove(trigger))
	if marks := g.marks(p); len(marks) == n {
		crashed = true
		g.t.Logf("to %s, %s is killed at %s", to, p.name, marks[n-1])
		g.crash(p)
		g.pool("resume")
	}
	g.withDisk(g.root, g.instance, g.writeNext)
	g.awaitMoves(func() {})
	g.use()
	return crashed
}

func (g *diskUser) wantSound() {
	g.t.Helper()
	s := g.admin.ec2("CreateSnapshot", "VolumeId="+g.root).SnapshotID
	g.admin.awaitSnapshot(s, "completed")
	g.admin.wantSnapshot(s, g.content)
	g.wantCheckPasses()
}

// wantInCeph expects exactly one copy of a volume, in Ceph or in the head's directory.
func (c *cloud) wantInCeph(volume string, want bool) {
	c.t.Helper()
	images, err := exec.Command("rbd", "ls", "eucad").Output()
	c.must(err)
	files := c.files("head/volumes/" + volume)
	if strings.Contains(string(images), volume) != want || (files == nil) != want {
		c.t.Fatalf("Ceph has %q, and the directory %v; should %s be in Ceph: %t", images, files, volume, want)
	}
}

// TestMixedPools has a directory on the head beside Ceph, which the guest's node has too.
func TestMixedPools(t *testing.T) {
	tier.Require(t, tier.Ceph)
	startCeph(t)
	c := newCloud(t).boot()
	c.eucad("node", "cordon", "head")
	node := c.addHost("cluster,node", 1) // the front end reaches a plain node only through a head
	c.eucad("node", "uncordon", "n1")
	c.guestRun = node.run
	g := newDiskUser(c)
	backup := c.backUpStore()
	c.restartWith(c.head, "--volume-pool", "rbd:eucad")
	c.restartWith(node, "--volumes", "rbd:eucad")
	c.await("the node serves the pool", func() error {
		if out := c.pool("list"); !strings.Contains(out, "head,n1") {
			return errors.New(out)
		}
		return nil
	})
	g.use()
	other, volumes := c.admin.launch(g.image)
	c.wantInCeph(volumes[rootDevice], false)
	if log, _ := os.ReadFile(c.path("n1.log")); strings.Contains(string(log), "belongs in") {
		t.Error("the launch has first asked a server that lacks the pool")
	}
	c.admin.ec2("TerminateInstances", "InstanceId.1="+other)

	t.Log("in Ceph, the volume is served by its guest's node")
	c.pool("move", "--zone", zone, "--to", "rbd:eucad")
	c.wantInCeph(g.root, true)
	c.awaitServer(g.root, []*process{node}, []*process{c.head})
	g.use()
	inCeph := c.backUpStore()

	t.Log("the destination's host is lost during the move back")
	for n := range int64(8) { // outside the blocks that the model compares
		c.writeVolume(g.root, g.instance, nbdWrite, (100+n)<<20, randomBytes(1, 1<<20))
	}
	c.pool("move", "--no-wait", "--limit", "1M", "--to", c.firstPool(), g.root)
	c.await("the copy has begun", func() error {
		_, err := os.Stat(c.path("head/volumes", g.root, "about"))
		return err
	})
	c.head.stop(syscall.SIGKILL)
	c.awaitServer(g.root, []*process{node}, nil)
	g.use()
	for n := range int64(8) {
		c.writeVolume(g.root, g.instance, nbdWriteZeroes, (100+n)<<20, make([]byte, 1<<20))
	}
	c.start(c.head)
	c.pool("resume", "--limit", "none")
	c.awaitMoves(g.use)
	c.wantInCeph(g.root, false)

	t.Log("a backup has the wrong pool and server")
	c.restoreStore(inCeph, false)
	g.use()
	g.wantSound()

	t.Log("a backup knows only the retired directory")
	c.pool("move", "--zone", zone, "--to", "rbd:eucad")
	c.restartWith(c.head, "--volumes", "rbd:eucad")
	g.use()
	c.restoreStore(backup, true)
	g.use()
	c.awaitVolumeStatus(c.admin, g.root, "ok")
	c.admin.awaitVolume(c.admin.ec2("CreateVolume", "AvailabilityZone="+zone, "Size=1").VolumeID, "available")
}
