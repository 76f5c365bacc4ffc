package integration

import (
	"path"
	"testing"
)

func TestRestoreRootSnapshot(t *testing.T) {
	t.Parallel()
	s := newSite(t, "test-1b").addImage(t)
	b, id := s.Login(s.Root), s.run(s.Root, 1, "shop", "Placement.AvailabilityZone", "test-1b")
	root := s.await(id, "running").Field("volumeId")
	b.Get("/volumes").Has("shop")
	home := b.Get("/snapshots/create").Has("of shop").Press("Take snapshot").URL
	snapshot := path.Base(home)
	s.awaitAnswer(">completed<", "ec2:DescribeSnapshots", "SnapshotId.1", snapshot)
	b.Get("/snapshots").Has("of shop", root)
	b.Get(home).Click("Create volume").Press("Create").Has("Zone test-1b")

	b.Get("/instances/"+id+"/rollback").Press("Roll back").Refused("Roll back to", "Choose")
	b.Get(home).Click("Roll back root volume").Press("Roll back").Has("Rolling back")
	s.awaitAnswer(">succeeded<", "ec2:DescribeReplaceRootVolumeTasks")
	s.Root.Query("ec2:DescribeVolumes", "VolumeId.1", s.await(id, "running").Field("volumeId")).OK(snapshot)
	s.awaitAnswer(">available<", "ec2:DescribeVolumes", "VolumeId.1", root)
	b.Get("/instances/" + id).Has("succeeded").Click("Roll back root volume").Has(snapshot)
}

func TestUndoRollback(t *testing.T) {
	t.Parallel()
	s := newSite(t).addImage(t)
	b, id := s.Login(s.Root), s.run(s.Root, 1, "shop")
	snapshot := s.Root.Query("ec2:CreateSnapshot", "VolumeId", s.await(id, "running").Field("volumeId")).
		OK().Field("snapshotId")
	s.awaitAnswer(">completed<", "ec2:DescribeSnapshots", "SnapshotId.1", snapshot)
	form := "/instances/" + id + "/rollback"
	b.Get(form).Fill("Roll back to", "Its state at launch").Check("Delete the current root volume", true).
		Press("Roll back")
	s.awaitAnswer(">succeeded<", "ec2:DescribeReplaceRootVolumeTasks")

	b.Get(form + "?snapshot=" + snapshot).Press("Roll back").Has("Rolling back")
	s.awaitAnswer(id, "ec2:DescribeVolumes", "Filter.1.Name", "snapshot-id", "Filter.1.Value.1", snapshot)
}
