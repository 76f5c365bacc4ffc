package application

import (
	"testing"
	"time"

	"eucad/roles/config"
	"eucad/roles/host"
	"eucad/roles/sim"
	"eucad/store/backup"
	"eucad/store/backup/backuptest"
	"eucad/store/schema"
)

// A restoreSite is a scalingSite that a test backs up and restores in place.
type restoreSite struct {
	*scalingSite
	config config.Config
}

func simulateRestores(t *testing.T, test func(*restoreSite)) {
	s := &restoreSite{}
	simulate(t, func(site *scalingSite) {
		s.scalingSite = site
		test(s)
		if problems, err := schema.Check(s.t.Context(), s.StoreFile()); err != nil || len(problems) > 0 {
			s.t.Errorf("eucad check: %v, %v", problems, err)
		}
	}, func(o *sim.Options) {
		o.Config.Database = ""
		s.config = o.Config
	})
}

func (s *restoreSite) backUp() string {
	s.t.Helper()
	wait(time.Second) // backups are named by the time
	path, err := backup.Make(s.t.Context(), s.config.Dir, nil, time.Now())
	s.Must(err)
	wait(time.Second)
	return path
}

// rewind leaves the front end stopped, and the accounts that have changed held.
func (s *restoreSite) rewind(path string) {
	s.t.Helper()
	s.Must(s.Stop())
	wait(time.Second) // replaced stores are named by the time
	_, err := host.Restore(s.t.Context(), s.config, path, backup.RestoreOptions{Rewind: true})
	s.Must(err)
}

// confirm lifts all holds, and lets the cloud react.
func (s *restoreSite) confirm() {
	s.t.Helper()
	s.Must(backuptest.ConfirmRewind(s.t.Context(), s.StoreFile()))
	s.Must(s.Start(s.t.Context()))
	wait(30 * time.Second)
}

func (s *restoreSite) restore(path string) {
	s.t.Helper()
	s.rewind(path)
	s.confirm()
}

// expectIntact requires that instances are running, and still have their volumes.
func (s *restoreSite) expectIntact(instances ...instance) {
	s.t.Helper()
	for _, i := range instances {
		volume := s.do("ec2:DescribeInstances InstanceId.1=" + i.ID).OK("<name>running</name>").Field("volumeId")
		s.do("ec2:DescribeVolumes VolumeId.1=" + volume).OK("<status>in-use</status>")
	}
}
