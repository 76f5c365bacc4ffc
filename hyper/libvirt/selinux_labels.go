package libvirt

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"eucad/hyper"
	"eucad/hyper/selinux"
)

// stoppedLabels close a machine's directories to other guests, whatever labels libvirt leaves on the files in them.
func stoppedLabels(dir string, m hyper.Machine, level selinux.Level) []selinux.Label {
	labels := []selinux.Label{{Path: dir, Type: selinux.Machine, Level: level}}
	if m.TPM {
		labels = append(labels,
			selinux.Label{Path: filepath.Join(swtpmDir, m.UUID), Type: selinux.LibvirtState, Level: level})
	}
	return labels
}

// runningLabels are those of all files that a running machine uses.
func runningLabels(dir string, m hyper.Machine, level selinux.Level) []selinux.Label {
	labels := stoppedLabels(dir, m, level)
	add := func(fileType string, level selinux.Level, paths ...string) {
		for _, path := range paths {
			if path != "" {
				labels = append(labels, selinux.Label{Path: path, Type: fileType, Level: level})
			}
		}
	}
	add(selinux.Log, level, filesIn(dir, consoleFile)...)
	add(selinux.Image, level, filepath.Join(dir, nvramFile))
	add(selinux.Content, level, filepath.Join(dir, seedFile))
	add(selinux.Content, selinux.Everyone, m.SharedFiles()...)
	for _, disk := range slices.Concat(m.Disks, m.Leaving) {
		add(selinux.Image, level, disk.Path)
		if disk.Epoch == 0 {
			add(selinux.Content, selinux.Everyone, disk.Base)
		}
	}
	if m.TPM {
		state := filepath.Join(swtpmDir, m.UUID, filepath.Dir(swtpmFile))
		add(selinux.Image, level, append(filesIn(state, ""), state)...)
	}
	return labels
}

// filesIn returns the paths in dir whose names have a prefix.
func filesIn(dir, prefix string) (paths []string) {
	entries, _ := os.ReadDir(dir) // it may not exist yet
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), prefix) {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths
}

// A Labelling is what the records of a node's machines say about SELinux.
type Labelling struct {
	Labels     []selinux.Label
	Unassigned []selinux.Label // of stopped machines that have no level yet
	Unconfined []string        // running machines to which libvirt gave no label
}

// ReadLabelling reads the records below dir, which is Options.Dir. It needs neither libvirt nor a running eucad.
func ReadLabelling(dir string) (l Labelling, err error) {
	dir = filepath.Join(dir, "machines")
	recs, err := loadRecords(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return l, err
	}
	for _, id := range slices.Sorted(maps.Keys(recs)) {
		at, m, level := filepath.Join(dir, id), recs[id].machine.Machine, recs[id].machine.Level
		switch running := recs[id].state.alive(); {
		case running && level == "": // confineRunning will ask libvirt
		case running && level == selinux.Everyone:
			l.Unconfined = append(l.Unconfined, id)
		case running:
			l.Labels = append(l.Labels, runningLabels(at, m, level)...)
		case level == "":
			l.Unassigned = append(l.Unassigned, stoppedLabels(at, m, selinux.Nobody)...)
		default:
			l.Labels = append(l.Labels, stoppedLabels(at, m, level)...)
		}
	}
	l.Labels = append(l.Labels, selinux.Label{Path: dir, Type: selinux.Machine, Level: selinux.Everyone})
	return l, nil
}
