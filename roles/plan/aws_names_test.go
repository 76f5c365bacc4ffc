package plan

import (
	"fmt"
	"testing"
	"time"

	"eucad/store/cloud"
)

func TestGuestSetup(t *testing.T) {
	start := time.Unix(1e9, 0)
	r := InstanceRows{GuestCA: "PEM", Instance: cloud.Instance{ID: "i-0123456789abcdef0", State: cloud.Running, CPUs: 1,
		Launched: start, RootDevice: "/dev/sda1", Volumes: []cloud.Mapping{
			{Device: "/dev/sda1", VolumeID: "vol-1", Attached: start},
			{Device: "/dev/sdf", VolumeID: "vol-2", Attached: start},
			{Device: "xvdg", VolumeID: "vol-3", Attached: start.Add(time.Second)},
		}}}
	for scope, want := range map[string]string{
		"":       "<nil> example.net [{root /dev/sda1} {ami sda1} {ebs1 sdf} {ebs2 xvdg}]",
		"global": "&{PEM [vol-1 sda vol-2 sdf vol-3 xvdg]} amazonaws.com [{root /dev/sda1} {ami sda1} {ebs1 sdf}]",
	} {
		r.Vpc.AWSNames.Scope = scope
		m := NewMachine(cloud.Site{Domain: "example.net"}, r)
		if got := fmt.Sprintf("%v %s %v", m.Setup, m.Metadata.Domain, m.Metadata.Mappings); got != want {
			t.Errorf("scope %q: %s, want %s", scope, got, want)
		}
	}
}
