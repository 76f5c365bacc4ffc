package integration

import (
	"net/http"
	"path"
	"slices"
	"testing"

	"eucad/api/console/consoletest"
)

func TestImages(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b, other := s.Login(s.Root), s.Login(s.Other)
	b.Get("/images").Has("Ask the cloud's operator").Click("Create image").Has("needs a running or stopped instance")
	base := s.Equip()
	p := b.Get("/images/create?instance="+s.RunningInstance(base)).
		Fill("Name", consoletest.Hostile).Press("Create").Refused("Name", "").
		Fill("Name", "golden").Fill("Description", consoletest.Hostile).Check("Reboot a running instance", false).
		Press("Create").Has("Creating the image")
	id := path.Base(p.URL)
	s.AwaitAnswer("<imageState>available<", "ec2:DescribeImages", "ImageId.1", id)
	if links := b.Get(p.URL).Links(); !slices.Contains(links, "/instances/launch?image="+id) {
		t.Errorf("no link launches the image: %q", links)
	}

	p.Click("Share").Fill("Account ID", s.Other.Account).Press("Share").Has("Shared with account")
	other.Get("/images?source=Shared").Has(id).Lacks(base).Click("golden").Lacks("Deregister", "Sharing")
	other.Get("/images?source=Public").Has(base).Lacks(id)
	b.Crawl("/images")
	other.Crawl("/images")
	s.Login(s.ReadOnlyUser()).Get(p.URL).Disabled("Launch", "Share", "Deregister")
	b.Get("/images/" + base).Click("Stop sharing").Has("all accounts").Press("Stop sharing")
	other.Get("/images").Lacks(base)

	snapshot := s.Root.Query("ec2:DescribeImages", "ImageId.1", id).OK().Field("snapshotId")
	b.Get(p.URL).Click("Deregister").Has(snapshot).Check("Also delete its snapshots", true).Press("Deregister").
		Has("Deregistered "+id, "Deleted "+snapshot)
	s.Root.Query("ec2:DescribeSnapshots", "SnapshotId.1", snapshot).Fails("InvalidSnapshot.NotFound")
	b.Get(p.URL).Is(http.StatusNotFound)
}
