package integration

import (
	"path"
	"strings"
	"sync"
	"testing"
	"time"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
)

func TestReservations(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	image := s.Equip()
	b := s.Login(s.Root)
	inDays := func(n int) string { return time.Now().UTC().AddDate(0, 0, n).Format("2006-01-02T15:04") }
	p := b.Get("/reservations").Has("No reservations").Click("Create reservation").Fill("Name", consoletest.Hostile).
		Fill("Instance type", "t2.nano").Fill("End (UTC)", inDays(-1)).Press("Create").Refused("End (UTC)", "future").
		Fill("End (UTC)", inDays(1)).Press("Create").Has("active", "1 of 1")
	id, instance := path.Base(p.URL), s.RunningInstance(image)
	p.Click("Modify").Fill("Number of instances", "2").Fill("End (UTC)", "").Press("Save").Has("1 of 2", instance)
	s.Root.Query("ec2:DescribeCapacityReservations").OK("<totalInstanceCount>2<", "<endDateType>unlimited<")

	b.Get("/reservations/create").Fill("Start (UTC)", inDays(2)).Press("Create").Has("scheduled").
		Click("Modify").Fill("Start (UTC)", "2001-01-01T00:00").Press("Save").Refused("Start (UTC)", "future").
		Fill("Start (UTC)", inDays(3)).Press("Save").Has("Saved")

	b.Get("/reservations/purchase").Fill("Name", "batch").Fill("Start (UTC)", inDays(1)).Fill("Hours", "2").
		Press("Purchase").Refused("Offering", "Nothing was purchased").
		Press("Purchase").Has("Purchased", "scheduled").Lacks("Cancel reservation")
	s.Root.Query("ec2:DescribeCapacityReservations").OK("capacity-block", "<value>batch<")
	b.Crawl("/reservations")
	s.Login(s.ReadOnlyUser()).Get(p.URL).Disabled("Modify", "Cancel reservation")

	p.Click("Cancel reservation").Has("keep running").Press("Cancel reservation")
	s.Root.Query("ec2:DescribeCapacityReservations", "CapacityReservationId.1", id).OK("<state>cancelled<")
}

func TestRepeatedPurchaseBuysOnce(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	s.Equip()
	form := func(c *servicetest.Client) *consoletest.Page {
		return s.Login(c).Get("/reservations/purchase").Fill("Hours", "2").
			Fill("Start (UTC)", time.Now().UTC().AddDate(0, 0, 1).Format("2006-01-02T15:04")).Changed()
	}
	p := form(s.Root)
	var clicks sync.WaitGroup
	for range 2 {
		clicks.Go(func() { p.Press("Purchase") })
	}
	clicks.Wait()
	repeated := p.Press("Purchase")
	if n := strings.Count(s.Root.Query("ec2:DescribeCapacityReservations").OK().Body, ">capacity-block<"); n != 1 {
		t.Fatalf("one form purchased %d blocks", n)
	}
	repeated.Has("already purchased")

	form(s.Root.AddUser("untagged", servicetest.Policy(
		`"Effect": "Allow", "Action": ["ec2:Describe*", "ec2:PurchaseCapacityBlock"], "Resource": "*"`))).
		Press("Purchase").Has("Purchased the")
}
