package integration

import (
	"net/http"
	"path"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
)

func TestVolumes(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t, func(o *sim.Options) { o.Zones = []string{"test-1a", "test-1b"} })
	b := s.Login(s.Root)
	await := func(id, text string) { s.AwaitAnswer(text, "ec2:DescribeVolumes", "VolumeId.1", id) }
	far := path.Base(b.Get("/volumes").Has("No volumes yet").Click("Create volume").
		Fill("Size in GiB", "999999").Press("Create").Refused("Size in GiB", "must be from").
		Fill("Size in GiB", "1").Fill("Type", "io2").Fill("Size in GiB", "4").Press("Create").Refused("IOPS", "Iops").
		Fill("Type", "gp3").Fill("Zone", "test-1b").Press("Create").Has("Not attached").URL)
	instance := s.RunningInstance(s.Equip())
	attach := "/volumes/attach?instance=" + instance
	b.Get("/volumes/" + far).Click("Attach").Has("No instance in test-1b")

	id := path.Base(b.Get(attach).Lacks(far).Fill("Name", consoletest.Hostile).Press("Attach").Has("as /dev/sdf").URL)
	await(id, "<status>attached<")
	s.Root.Query("ec2:DescribeVolumes", "VolumeId.1", id).OK(instance, "<size>8<")

	b.Get(attach).Lacks(id).Fill("Name", "leftover").Fill("Device", "/dev/sdf").Press("Attach").
		Refused("Device", "already in use").Fill("Device", "floppy").Press("Attach").Refused("Device", "not a valid")
	if left := s.Root.Query("ec2:DescribeVolumes", "Filter.1.Name", "status", "Filter.1.Value.1", "available").
		OK().Body; strings.Contains(left, "leftover") {
		t.Errorf("a refused attachment has left its volume: %s", left)
	}
	second := s.Root.Query("ec2:CreateVolume", "AvailabilityZone", "test-1a", "Size", "8", "VolumeType", "gp3").
		OK().Field("volumeId")
	b.Get(attach).Fill("Volume", second).Changed().Lacks("Size in GiB").
		Fill("Device", "floppy").Press("Attach").Refused("Device", "not a valid").
		Fill("Device", "").Press("Attach").Has("as /dev/sdg")
	b.Crawl("/volumes")

	b.Get("/volumes/"+id).Click("Grow").Fill("Size in GiB", "2").Press("Grow").Refused("Size in GiB", "smaller").
		Fill("Size in GiB", "10").Press("Grow")
	await(id, "<size>10<")
	b.Get("/volumes/"+second).Click("Change type").Fill("Type", "io2").Changed().Lacks("Throughput").Fill("IOPS", "1").
		Press("Save").Refused("IOPS", "").Fill("IOPS", "200").Press("Save")
	await(second, "<iops>200<")

	reader := s.Login(s.ReadOnlyUser())
	reader.Get("/volumes/"+id).Disabled("Take snapshot", "Grow", "Detach", "Delete")
	reader.Post("/volumes/"+id+"/detach", nil).Has("Not allowed")
	s.Login(s.Root.AddUser("narrow", servicetest.Policy(
		`"Effect":"Allow","Action":"ec2:DescribeVolumes","Resource":"*"`))).
		Get("/volumes/"+id).Is(http.StatusOK).Has(instance, "Not allowed")
	s.Login(s.Other).Get("/volumes/" + id).Is(http.StatusNotFound)

	b.Get("/volumes/delete?id=" + id).Has("This deletes these volumes and all their data: " + consoletest.Hostile)
	b.Get("/volumes").Select(id, far).Press("Delete").Has("must be detached first").Press("Delete").Has("Deleted 1 of 2")
	b.Get("/volumes/" + id).Click("Detach").Press("Detach")
	await(id, "<status>available<")
	b.Get("/volumes").Select(id).Press("Delete").Press("Delete").Has("Deleted " + id)
	b.Get("/volumes?state=available").Lacks("10 GiB")
}
