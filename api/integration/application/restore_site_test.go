package application

import (
	"strings"
	"testing"
	"time"

	"eucad/roles/config"
	"eucad/roles/host"
	"eucad/roles/sim"
	"eucad/scripts/tier"
	"eucad/store/backup"
	"eucad/store/schema"
)

// A restoreSite is a scalingSite that a test backs up and restores in place.
type restoreSite struct {
	*scalingSite
	config config.Config

	wrong    string // a backup that the operator restores first by mistake, or ""
	runWrong bool   // whether eucad runs before the operator notices
}

// simulateRestores runs a test with a plain restore, and with a backup from before the test restored first.
func simulateRestores(t *testing.T, test func(*restoreSite)) {
	t.Parallel()
	for _, tt := range []struct {
		name            string
		wrong, runWrong bool
	}{{"plain", false, false}, {"wrong backup first", true, false}, {"wrong backup has run", true, true}} {
		t.Run(tt.name, func(t *testing.T) {
			if !tt.runWrong && !tier.Full() {
				t.Skip("in another tier: restores are costly, so only scripts/test long runs the simpler sequences")
			}
			s := &restoreSite{runWrong: tt.runWrong}
			simulate(t, func(site *scalingSite) {
				s.scalingSite = site
				if tt.wrong {
					s.wrong = s.backUp()
				}
				test(s)
				if problems, err := schema.Check(s.t.Context(), s.StoreFile()); err != nil || len(problems) > 0 {
					s.t.Errorf("eucad check: %v, %v", problems, err)
				}
			}, func(o *sim.Options) {
				o.Config.Database = ""
				s.config = o.Config
			})
		})
	}
}

func (s *restoreSite) backUp() string {
	s.t.Helper()
	wait(time.Second) // backups are named by the time
	path, err := backup.Make(s.t.Context(), s.config.Dir, nil, time.Now())
	s.Must(err)
	wait(time.Second)
	return path
}

// restore restores a backup, whose report must have these names, and lets the cloud react.
func (s *restoreSite) restore(path string, names ...string) {
	s.t.Helper()
	if s.wrong != "" {
		s.stopAndRestore(s.wrong)
	}
	if s.runWrong {
		s.Must(s.Start(s.t.Context()))
		wait(10 * time.Second)
	}
	report := s.stopAndRestore(path)
	for _, name := range names {
		if !strings.Contains(report, name) {
			s.t.Errorf("the report lacks %s:\n%s", name, report)
		}
	}
	s.Must(s.Start(s.t.Context()))
	wait(30 * time.Second)
}

func (s *restoreSite) stopAndRestore(path string) (report string) {
	s.t.Helper()
	s.Must(s.Stop())
	wait(time.Second) // replaced stores are named by the time
	lines, err := host.Restore(s.t.Context(), s.config, path, backup.RestoreOptions{})
	s.Must(err)
	return strings.Join(lines, "\n")
}

// expectIntact requires that instances are running, and still have their volumes.
func (s *restoreSite) expectIntact(instances ...instance) {
	s.t.Helper()
	for _, i := range instances {
		volume := s.do("ec2:DescribeInstances InstanceId.1=" + i.ID).OK("<name>running</name>").Field("volumeId")
		s.do("ec2:DescribeVolumes VolumeId.1=" + volume).OK("<status>in-use</status>")
	}
}
