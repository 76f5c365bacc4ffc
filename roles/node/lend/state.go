package lend

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"eucad/store/base/file"
	"eucad/store/cloud"
)

// The owner's commands and the daemon share two files in the state directory. So a reclaim needs neither the front
// end nor a running daemon, and survives a restart.
const (
	stateFile   = "lending.json" // written by the daemon
	reclaimFile = "reclaimed"    // exists while the owner has reclaimed the host; empty, so that it fits a full disk
)

// ErrNoWorkstation says that eucad has not run on this host with a lending rule.
var ErrNoWorkstation = errors.New("this host is not a workstation node: eucad runs here without --lend-windows, " +
	"--lend-idle and --lend-batch")

type savedState struct {
	cloud.Lending
	Empty bool `json:",omitempty"`
}

// ReadState returns the state that the daemon with this state directory last saved.
func ReadState(dir string) (cloud.Lending, error) {
	s, err := readState(dir)
	return s.Lending, err
}

// ReclaimedAndEmpty reports whether the daemon has seen the owner's reclaim, and its last guest has left.
func ReclaimedAndEmpty(dir string) (cloud.Lending, bool) {
	s, _ := readState(dir)
	return s.Lending, s.Reason == Reclaimed && s.Empty
}

func readState(dir string) (s savedState, err error) {
	path := filepath.Join(dir, stateFile)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return s, ErrNoWorkstation
	}
	if err != nil {
		return s, err
	}
	if err := json.Unmarshal(b, &s); err != nil {
		return savedState{}, fmt.Errorf("%s is damaged; restart eucad to rewrite it: %w", path, err)
	}
	return s, nil
}

func writeState(dir string, s savedState) error {
	b, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return file.Write(filepath.Join(dir, stateFile), b)
}

func removeState(dir string) error { return removeIfExists(filepath.Join(dir, stateFile)) }

// SetReclaimed records that the owner takes the host back, or lends it again.
func SetReclaimed(dir string, reclaimed bool) error {
	path := filepath.Join(dir, reclaimFile)
	if reclaimed {
		return file.Write(path, nil)
	}
	if err := removeIfExists(path); err != nil {
		return err
	}
	return file.SyncDir(dir)
}

// isReclaimed decides for the owner if it cannot tell.
func isReclaimed(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, reclaimFile))
	return !errors.Is(err, fs.ErrNotExist)
}

func removeIfExists(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
