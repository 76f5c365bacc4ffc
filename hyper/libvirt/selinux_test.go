package libvirt

import (
	"path/filepath"
	"slices"
	"testing"

	"eucad/hyper"
	"eucad/hyper/selinux"
	"eucad/store/base/file"
)

func TestReserveLevel(t *testing.T) {
	t.Parallel()
	const free, stopped, foreign = "s0:c1,c2", "s0:c3,c4", "s0:c5,c6"
	for _, last := range []selinux.Level{free, stopped, foreign, selinux.Everyone, ""} {
		d := Driver{machines: &machines{recs: map[string]*record{
			"starting": {machine: made{Level: last}}, "stopped": {machine: made{Level: stopped}}}}}
		got := d.reserveLevel("starting", map[selinux.Level]bool{foreign: true})
		if (got == last) != (last == free) || got != d.record("starting").machine.Level {
			t.Errorf("a machine that had %q gets %q", last, got)
		}
	}
}

func TestReadLabelling(t *testing.T) {
	t.Parallel()
	const id, own = "i-0123456789abcdef0", "s0:c1,c2"
	for _, tt := range []struct {
		name        string
		state       hyper.State
		level       selinux.Level
		dir, socket selinux.Level // "" if it is left alone
	}{
		{"running", hyper.Running, own, own, own},
		{"stopped", hyper.Stopped, own, own, ""},
		{"running since before the module", hyper.Running, "", "", ""},
		{"stopped since before the module", hyper.Stopped, "", selinux.Nobody, ""},
		{"unconfined", hyper.Running, selinux.Everyone, "", ""},
	} {
		dir := t.TempDir()
		d, err := New(Options{Dir: dir})
		if err == nil {
			err = file.MakeDir(d.machineDir(id), 0o711)
		}
		if err != nil {
			t.Fatal(err)
		}
		socket := filepath.Join(dir, "socket")
		r := record{state: state{State: tt.state},
			machine: made{Level: tt.level, Machine: hyper.Machine{ID: id, Disks: []hyper.Disk{{Path: socket, Epoch: 1}}}}}
		if d.keepMachine(r) != nil || d.keepState(r) != nil {
			t.Fatal("cannot write the record")
		}
		l, err := ReadLabelling(dir)
		got := map[string]selinux.Level{}
		for _, label := range slices.Concat(l.Labels, l.Unassigned) {
			got[label.Path] = label.Level
		}
		if err != nil || got[d.machineDir(id)] != tt.dir || got[socket] != tt.socket ||
			slices.Contains(l.Unconfined, id) != (tt.level == selinux.Everyone) {
			t.Errorf("%s: %+v, %v", tt.name, l, err)
		}
	}
}
