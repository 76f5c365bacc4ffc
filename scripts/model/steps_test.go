package model

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// A step changes the cloud and the model. It returns what it did, or "" without any effect if the
// cloud lacks what it works on.
type step struct {
	name string
	do   func(*model) string
	slow bool // it is not used to fill in for other steps
}

var steps = []step{
	{name: "import an image", do: (*model).importRandomImage},
	{name: "import an OVA", do: func(m *model) string { return m.importMachine(true) }, slow: true},
	{name: "import two disks", do: func(m *model) string { return m.importMachine(false) }, slow: true},
	{name: "import an installer", do: (*model).importInstaller, slow: true},
	{name: "launch", do: (*model).launch},
	{name: "launch", do: (*model).launch},
	{name: "create a blank volume", do: func(m *model) string { return m.createVolume(nil, m.coin()) }},
	{name: "create a volume from a snapshot", do: func(m *model) string { return m.restoreSnapshot(false) }},
	{name: "create an encrypted volume from a snapshot", do: func(m *model) string { return m.restoreSnapshot(true) }},
	{name: "write", do: func(m *model) string { return m.write(pick(m, m.volumes), nbdWrite) }},
	{name: "write", do: func(m *model) string { return m.write(pick(m, m.volumes), nbdWrite) }},
	{name: "write zeros", do: func(m *model) string { return m.write(pick(m, m.volumes), nbdWriteZeroes) }},
	{name: "grow", do: (*model).grow},
	{name: "move a volume", do: (*model).moveVolume},
	{name: "move the zone and restore", do: (*model).moveZone, slow: true},
	{name: "hibernate", do: (*model).hibernate},
	{name: "snapshot", do: (*model).snapshot},
	{name: "snapshot", do: (*model).snapshot},
	{name: "snapshot several times", do: (*model).snapshotSeveralTimes},
	{name: "schedule snapshots", do: (*model).scheduleSnapshots},
	{name: "put a snapshot", do: (*model).putSnapshot},
	{name: "copy a snapshot", do: func(m *model) string { return m.copySnapshot(false) }},
	{name: "encrypt a snapshot", do: func(m *model) string { return m.copySnapshot(true) }},
	{name: "share a snapshot", do: (*model).shareSnapshot},
	{name: "create an image", do: (*model).createImage},
	{name: "copy an image", do: func(m *model) string { return m.copyImage(false) }},
	{name: "encrypt an image", do: func(m *model) string { return m.copyImage(true) }},
	{name: "share an image", do: (*model).shareImage},
	{name: "put an object", do: (*model).putObject},
	{name: "put an object", do: (*model).putObject},
	{name: "delete an object", do: (*model).deleteObject},
	{name: "delete a snapshot", do: (*model).deleteSnapshot},
	{name: "delete an image", do: (*model).deleteImage},
	{name: "delete a volume", do: (*model).deleteVolume},
	{name: "recycle a volume", do: (*model).recycleVolume},
	{name: "terminate", do: (*model).terminate},
	{name: "kill the front end", do: func(m *model) string { return m.kill(m.front) }, slow: true},
	{name: "kill the head", do: func(m *model) string { return m.kill(m.head) }, slow: true},
	{name: "unmount the objects", do: (*model).unmountObjects, slow: true},
	{name: "unmount the index", do: (*model).unmountIndex, slow: true},
	{name: "unmount the volumes", do: (*model).unmountVolumes, slow: true},
	{name: "a wrong clock", do: (*model).wrongClock, slow: true},
	{name: "back up", do: (*model).backUp, slow: true},
	{name: "a damaged backup and a prune", do: (*model).damageAndPrune, slow: true},
	{name: "an interrupted backup or prune", do: (*model).interruptBackup, slow: true},
	{name: "restore", do: (*model).restore, slow: true},
	{name: "the wrong backup and then the right one", do: (*model).restoreWrongThenRight, slow: true},
	{name: "an interrupted restore", do: (*model).interruptRestore, slow: true},
	{name: "key rotation", do: (*model).rotateKey, slow: true},
}

const rootDevice = "/dev/sda1"

func encrypted(yes bool) string { return "Encrypted=" + strconv.FormatBool(yes) }

// started follows a call that has started work in the background.
func (m *model) started() {
	if p := m.crashNext; p != nil {
		m.crashNext = nil
		m.crash(p)
	}
}

// kill kills a process in the middle of a random operation.
func (m *model) kill(p *process) string {
	if len(m.volumes) == 0 {
		return ""
	}
	m.crashNext = p
	for {
		operations := []func() string{m.snapshot, m.snapshotSeveralTimes, m.grow, m.deleteSnapshot, m.createImage,
			m.hibernate, m.scheduleSnapshots, m.importInstaller, func() string { return m.importMachine(m.coin()) },
			func() string { return m.copySnapshot(m.coin()) }, func() string { return m.restoreSnapshot(m.coin()) },
			m.moveVolume}
		if did := operations[m.rand.IntN(len(operations))](); did != "" {
			return "during " + did
		}
	}
}

func (m *model) importRandomImage() string {
	id, content := m.importImage(m.name(), randomDisk(m.rand.Uint64()))
	m.addImage(id, m.admin, map[string]snapshot{rootDevice: {content: content}})
	return id
}

// addImage waits for an image, whose snapshots should be like these.
func (m *model) addImage(id string, owner *account, like map[string]snapshot) {
	im := &image{id: id, owner: owner, snapshots: map[string]*snapshot{}}
	ids := owner.awaitImage(id, "available")
	for _, device := range slices.Sorted(maps.Keys(like)) {
		s := &snapshot{id: ids[device], owner: owner, content: like[device].content, encrypted: like[device].encrypted,
			image: im}
		im.snapshots[device], m.snapshots = s, append(m.snapshots, s)
	}
	m.images = append(m.images, im)
}

// user returns an account that may use a resource; the other one, if it is shared.
func (m *model) user(owner *account, shared bool) *account {
	if shared {
		return m.other(owner)
	}
	return owner
}

func (m *model) launch() string {
	im := pick(m, m.images)
	if im == nil {
		return ""
	}
	i := &instance{owner: m.user(im.owner, im.shared)}
	var ids map[string]string
	i.id, ids = i.owner.launch(im.id, allowHibernation)
	for _, device := range slices.Sorted(maps.Keys(im.snapshots)) {
		s := im.snapshots[device]
		m.volumes = append(m.volumes, &volume{ids[device], device, i, s.content, s.encrypted})
	}
	m.instances = append(m.instances, i)
	return i.id + " from " + im.id
}

func (m *model) volumesOf(i *instance) []*volume {
	return filter(m.volumes, func(v *volume) bool { return v.instance == i })
}

func (m *model) restoreSnapshot(encrypt bool) string {
	if s := pick(m, m.snapshots); s != nil {
		return m.createVolume(s, encrypt)
	}
	return ""
}

// createVolume creates and attaches a volume, which is blank if from is nil.
func (m *model) createVolume(from *snapshot, encrypt bool) string {
	i := pick(m, filter(m.instances, func(i *instance) bool {
		return from == nil || from.shared || from.owner == i.owner
	}))
	if i == nil {
		return ""
	}
	v := &volume{instance: i, content: disk{gib: 1}, encrypted: encrypt}
	source := "Size=1"
	if from != nil {
		v.content, v.encrypted, source = from.content, encrypt || from.encrypted, "SnapshotId="+from.id
	}
	for letter := 'f'; v.device == ""; letter++ {
		device := "/dev/sd" + string(letter)
		if !slices.ContainsFunc(m.volumesOf(i), func(o *volume) bool { return o.device == device }) {
			v.device = device
		}
	}
	v.id = i.owner.ec2("CreateVolume", "AvailabilityZone="+zone, source, encrypted(v.encrypted)).VolumeID
	m.started()
	i.owner.attach(v.id, i.id, v.device)
	m.volumes = append(m.volumes, v)
	return fmt.Sprintf("%s with %s, %s", v.id, source, encrypted(v.encrypted))
}

// write writes whole sectors that may straddle blocks.
func (m *model) write(v *volume, command uint16) string {
	if v == nil {
		return ""
	}
	const sector = 512
	hot := v.content.hotBlocks()
	n := hot[m.rand.IntN(len(hot))]
	offset, end := n*blockSize+sector*m.rand.Int64N(blockSize/sector), (n+1)*blockSize
	if slices.Contains(hot, n+1) {
		end += blockSize
	}
	data := make([]byte, sector*(1+m.rand.Int64N((end-offset)/sector)))
	if command == nbdWrite {
		data = randomBytes(m.rand.Uint64(), len(data))
	}
	m.writeVolume(v.id, v.instance.id, command, offset, data)
	v.content = v.content.write(offset, data)
	return fmt.Sprintf("%d bytes at %d of %s", len(data), offset, v.id)
}

func (m *model) grow() string {
	v := pick(m, filter(m.volumes, func(v *volume) bool { return v.content.gib < 3 }))
	if v == nil {
		return ""
	}
	return m.growVolume(v)
}

func (m *model) growVolume(v *volume) string {
	a := v.instance.owner
	v.content.gib++
	a.ec2("ModifyVolume", "VolumeId="+v.id, fmt.Sprint("Size=", v.content.gib))
	m.started()
	a.awaitState(v.id, "completed", func() string {
		return a.ec2("DescribeVolumesModifications", "VolumeId.1="+v.id).ModificationState
	})
	return fmt.Sprintf("growth of %s to %d GiB", v.id, v.content.gib)
}

// snapshot also writes before and after the call: only the first write belongs in the snapshot.
func (m *model) snapshot() string {
	v := pick(m, m.volumes)
	if v == nil {
		return ""
	}
	m.write(v, nbdWrite)
	s := &snapshot{owner: v.instance.owner, content: v.content, encrypted: v.encrypted}
	s.id = s.owner.ec2("CreateSnapshot", "VolumeId="+v.id).SnapshotID
	m.started()
	m.write(v, nbdWrite)
	s.owner.awaitSnapshot(s.id, "completed")
	m.snapshots = append(m.snapshots, s)
	return s.id + " of " + v.id
}

// snapshotSeveralTimes does not wait between snapshots of a volume, and sometimes deletes the first
// while the others are pending.
func (m *model) snapshotSeveralTimes() string {
	v := pick(m, m.volumes)
	if v == nil {
		return ""
	}
	var all []*snapshot
	for range 3 {
		m.write(v, nbdWrite)
		s := &snapshot{owner: v.instance.owner, content: v.content, encrypted: v.encrypted}
		s.id = s.owner.ec2("CreateSnapshot", "VolumeId="+v.id).SnapshotID
		all = append(all, s)
	}
	did := fmt.Sprintf("%s, %s and %s of %s", all[0].id, all[1].id, all[2].id, v.id)
	if m.coin() {
		did += ", and " + m.remove(all[0])
		all = all[1:]
	}
	m.started()
	m.write(v, nbdWrite)
	for _, s := range all {
		s.owner.awaitSnapshot(s.id, "completed")
	}
	m.snapshots = append(m.snapshots, all...)
	return did
}

func (m *model) putSnapshot() string {
	s := &snapshot{owner: pick(m, m.accounts()), content: randomDisk(m.rand.Uint64()), encrypted: m.coin()}
	s.id = s.owner.putSnapshot(s.content, s.encrypted)
	m.snapshots = append(m.snapshots, s)
	return s.id
}

// copySnapshot sometimes deletes the source before the copy is complete.
func (m *model) copySnapshot(encrypt bool) string {
	from := pick(m, filter(m.snapshots, func(s *snapshot) bool { return !encrypt || !s.encrypted }))
	if from == nil {
		return ""
	}
	return m.copySnapshotOf(from, encrypt)
}

func (m *model) copySnapshotOf(from *snapshot, encrypt bool) string {
	s := &snapshot{owner: m.user(from.owner, from.shared), content: from.content, encrypted: encrypt || from.encrypted}
	s.id = s.owner.ec2("CopySnapshot", "SourceSnapshotId="+from.id, "SourceRegion="+region, "DestinationRegion="+region,
		encrypted(s.encrypted)).SnapshotID
	did := fmt.Sprintf("%s from %s, %s", s.id, from.id, encrypted(s.encrypted))
	if from.image == nil && m.coin() {
		did += ", and " + m.remove(from)
	}
	m.started()
	s.owner.awaitSnapshot(s.id, "completed")
	m.snapshots = append(m.snapshots, s)
	return did
}

// shareSnapshot shares a snapshot with the other account, which copies it.
func (m *model) shareSnapshot() string {
	s := pick(m, filter(m.snapshots, func(s *snapshot) bool { return !s.encrypted }))
	if s == nil {
		return ""
	}
	s.owner.ec2("ModifySnapshotAttribute", "SnapshotId="+s.id,
		"CreateVolumePermission.Add.1.UserId="+m.other(s.owner).Account)
	s.shared = true
	return m.copySnapshotOf(s, m.coin())
}

func (m *model) createImage() string {
	i := pick(m, filter(m.instances, func(i *instance) bool { return len(m.volumesOf(i)) <= 3 }))
	if i == nil {
		return ""
	}
	m.write(m.volumesOf(i)[0], nbdWrite)
	like := map[string]snapshot{}
	for _, v := range m.volumesOf(i) {
		like[v.device] = snapshot{content: v.content, encrypted: v.encrypted}
	}
	id := i.owner.ec2("CreateImage", "InstanceId="+i.id, "Name="+m.name(), fmt.Sprint("NoReboot=", m.coin())).ImageID
	m.started()
	m.addImage(id, i.owner, like)
	i.owner.awaitInstance(i.id, "running")
	return id + " of " + i.id
}

func (m *model) copyImage(encrypt bool) string {
	if from := pick(m, m.images); from != nil {
		return m.copyImageOf(from, encrypt)
	}
	return ""
}

// copyImageOf sometimes deletes the source before the copy is available.
func (m *model) copyImageOf(from *image, encrypt bool) string {
	like := map[string]snapshot{}
	for device, s := range from.snapshots {
		like[device] = snapshot{content: s.content, encrypted: encrypt || s.encrypted}
	}
	a := m.user(from.owner, from.shared)
	id := a.ec2("CopyImage", "SourceImageId="+from.id, "SourceRegion="+region, "Name="+m.name(),
		encrypted(encrypt)).ImageID
	did := id + " from " + from.id
	if m.coin() {
		did += ", and " + m.removeImage(from)
	}
	m.addImage(id, a, like)
	return did
}

// shareImage shares an image with the other account, which copies it.
func (m *model) shareImage() string {
	im := pick(m, filter(m.images, func(im *image) bool {
		return !slices.ContainsFunc(m.snapshots, func(s *snapshot) bool { return s.image == im && s.encrypted })
	}))
	if im == nil {
		return ""
	}
	im.owner.ec2("ModifyImageAttribute", "ImageId="+im.id, "LaunchPermission.Add.1.UserId="+m.other(im.owner).Account)
	im.shared = true
	return m.copyImageOf(im, m.coin())
}

// putObject adds or replaces an object that is empty, kept in the index, or kept in a file.
func (m *model) putObject() string {
	sizes := []int{0, 1 + m.rand.IntN(16<<10), 16<<10 + m.rand.IntN(400<<10), 16<<10 + m.rand.IntN(400<<10)}
	o := &object{pick(m, m.accounts()), fmt.Sprint("key-", m.rand.IntN(3)),
		randomBytes(m.rand.Uint64(), sizes[m.rand.IntN(len(sizes))])}
	o.owner.call("s3", "PUT", bucketOf(o.owner)+"/"+o.key, o.data)
	m.objects = append(filter(m.objects, func(old *object) bool { return old.owner != o.owner || old.key != o.key }), o)
	return fmt.Sprintf("%s/%s of %d bytes", bucketOf(o.owner), o.key, len(o.data))
}

func (m *model) deleteObject() string {
	o := pick(m, m.objects)
	if o == nil {
		return ""
	}
	o.owner.call("s3", "DELETE", bucketOf(o.owner)+"/"+o.key, nil)
	m.objects = without(m.objects, o)
	return bucketOf(o.owner) + "/" + o.key
}

func (m *model) deleteSnapshot() string {
	s := pick(m, filter(m.snapshots, func(s *snapshot) bool { return s.image == nil }))
	if s == nil {
		return ""
	}
	defer m.started()
	return m.remove(s)
}

func (m *model) remove(s *snapshot) string {
	s.owner.ec2("DeleteSnapshot", "SnapshotId="+s.id)
	m.snapshots = without(m.snapshots, s)
	return "deletion of " + s.id
}

func (m *model) deleteImage() string {
	if im := pick(m, m.images); im != nil {
		return m.removeImage(im)
	}
	return ""
}

func (m *model) removeImage(im *image) string {
	im.owner.ec2("DeregisterImage", "ImageId="+im.id)
	for _, device := range slices.Sorted(maps.Keys(im.snapshots)) {
		m.remove(im.snapshots[device])
	}
	m.images = without(m.images, im)
	return "deletion of " + im.id
}

func (m *model) deleteVolume() string {
	v := pick(m, filter(m.volumes, func(v *volume) bool { return v.device != rootDevice }))
	if v == nil {
		return ""
	}
	m.removeVolume(v)
	return v.id
}

func (m *model) removeVolume(v *volume) {
	a := v.instance.owner
	a.ec2("DetachVolume", "VolumeId="+v.id)
	a.awaitVolume(v.id, "available")
	a.ec2("DeleteVolume", "VolumeId="+v.id)
	m.volumes = without(m.volumes, v)
}

func (m *model) terminate() string {
	i := pick(m, m.instances)
	if i == nil {
		return ""
	}
	for _, v := range m.volumesOf(i) {
		if v.device != rootDevice {
			m.removeVolume(v)
		}
	}
	i.owner.ec2("TerminateInstances", "InstanceId.1="+i.id)
	i.owner.awaitInstance(i.id, "terminated")
	if root := m.volumesOf(i)[0]; i.restored {
		i.owner.awaitVolume(root.id, "available")
		i.owner.ec2("DeleteVolume", "VolumeId="+root.id)
	}
	m.instances = without(m.instances, i)
	m.volumes = filter(m.volumes, func(v *volume) bool { return v.instance != i })
	return i.id
}

// backUp makes a whole backup, and returns what restores it. Its snapshots of the volumes join the
// model, and replace those of earlier backups.
func (m *model) backUp() string {
	if len(m.volumes) == 0 || len(m.objects) == 0 {
		return ""
	}
	m.wantCheckPasses() // and so deleted volumes are gone
	out := m.eucad("backup", "--all", "--snapshot-volumes", "--to", m.path("backups"))
	exists, newest := map[string]bool{}, map[string]string{}
	for _, a := range m.accounts() {
		for _, got := range a.ec2("DescribeSnapshots", "Owner.1=self").Snapshots {
			exists[got.ID] = true
			if !slices.ContainsFunc(m.snapshots, func(s *snapshot) bool { return s.id == got.ID }) {
				newest[got.VolumeID] = got.ID
			}
		}
	}
	m.snapshots = filter(m.snapshots, func(s *snapshot) bool { return !s.byBackup || exists[s.id] })
	for _, v := range m.volumes {
		if newest[v.id] == "" {
			m.t.Fatalf("the backup has no snapshot of %s:\n%s", v.id, out)
		}
		m.snapshots = append(m.snapshots, &snapshot{id: newest[v.id], owner: v.instance.owner, content: v.content,
			encrypted: v.encrypted, byBackup: true})
	}
	return out[strings.LastIndexByte(out, '\n')+1:]
}

// restore backs up, changes and deletes content, loses the front end's disk, and restores the
// backup on an empty one. The head keeps its volumes.
func (m *model) restore() string {
	backup := m.backUp()
	if backup == "" {
		return ""
	}
	snapshots, objects := m.snapshots, m.objects
	m.deleteSnapshot()
	m.deleteObject()
	m.putObject()
	m.putSnapshot()
	m.front.stop(syscall.SIGKILL)
	m.must(os.Rename(m.path("front/backup.key"), m.path("backup.key")))
	m.must(os.RemoveAll(m.front.dir))
	m.restoreCloud("--key", m.path("backup.key"), backup)
	m.start(m.front)
	m.snapshots, m.objects = snapshots, objects
	for _, i := range m.instances {
		i.restored = true
	}
	return backup
}
