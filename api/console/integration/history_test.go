package integration

import (
	"fmt"
	"net/http"
	"testing"

	"eucad/api/console/consoletest"
)

func TestEventHistory(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	volume := s.Root.Query("ec2:CreateVolume", "AvailabilityZone", "test-1a", "Size", "1").OK().Field("volumeId")
	for n := range 50 {
		s.Root.Query("iam:CreateGroup", "GroupName", fmt.Sprint("group", n)).OK()
	}
	ann := s.Root.AddUser("ann")
	ann.Query("ec2:DeleteVolume", "VolumeId", volume).Fails("UnauthorizedOperation")
	s.Admin("POST", "/accounts/first/limits?set=vcpus=9")
	s.Other.Query("iam:CreateGroup", "GroupName", "foreign").OK()

	b := s.Login(s.ReadOnlyUser())
	list := b.Get("/event-history").Has("SetLimits", "The cloud's operator", "group49").Lacks("CreateVolume", "foreign")
	list.Click("Older events").Has("CreateVolume").Lacks("group49", "Older events")
	events := b.Get("/volumes/"+volume).Click("Event history").Has("DeleteVolume "+volume+" ann", "CreateVolume").
		Lacks("CreateGroup")
	events.Click("DeleteVolume").Has("AWS::EC2::Volume", ann.KeyID, `"errorCode": "UnauthorizedOperation"`).
		Lacks("errorMessage")

	b.Get("/event-history?by=Username&value=ann").Has("DeleteVolume").Lacks("CreateVolume")
	b.Get("/event-history?by=all&to=2001-01-01T00:00").Has("No events match.")
	b.Get("/event-history?by=all&from=yesterday").Has("is no time")
	b.Get("/event-history?value=ann").Has("choose an attribute")
	b.Get("/event-history/unknown").Is(http.StatusNotFound)
	s.Login(ann).Get("/event-history").Has("Not allowed").Lacks("CreateGroup")
}
