package main

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// The lab's systemctl must restart no more than systemd does, or the lab would hide that the manual lacks a drop-in.
func TestLabObeysRestart(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/install/high-availability.md")
	if err != nil {
		t.Fatal(err)
	}
	dropIns := strings.NewReplacer("\n   ", "\n", "/etc/systemd/system", "$PWD", "RestartSec=2", "RestartSec=0").
		Replace(string(regexp.MustCompile(`(?s)for unit in etcd.*?done`).Find(page)))
	for _, tt := range []struct {
		policy, exit, setup string
		want                bool
	}{
		{"", "kill -KILL $$", "", false},
		{"on-abnormal", "exit 1", "", false},
		{"on-abnormal", "kill -KILL $$", "", true},
		{"on-failure", "exit 0", "", false},
		{"on-failure", "exit 1", "", true},
		{"on-abnormal", "exit 1", dropIns, true},
	} {
		// The service stops its supervisor when it runs for the second time.
		out, err := exec.Command("bash", "-ec", `systemctl=$PWD/../lab.d/ha/bin/systemctl; cd "$0"
			printf '%s\n' "ExecStart=/bin/sh $0/service" "Restart=$1" RestartSec=0 >etcd.service
			echo "mkdir $0/ran && $2; echo restarted; kill \$PPID" >service
			eval "$3"
			SYSTEMD_UNIT_PATH=$0 "$systemctl" supervise etcd`, t.TempDir(), tt.policy, tt.exit, tt.setup).CombinedOutput()
		if !strings.Contains(string(out), "etcd exited") || strings.Contains(string(out), "restarted") != tt.want {
			t.Errorf("%+v: %v\n%s", tt, err, out)
		}
	}
}
