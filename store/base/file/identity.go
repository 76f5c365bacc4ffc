package file

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"

	"eucad/store/base/platform"
)

// Identity returns a string that stays the same while a file is modified in place and
// differs for every copy of it. The inode and birth time distinguish ordinary copies,
// the path distinguishes file system clones, and the machine ID distinguishes cloned hosts.
func Identity(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	if err != nil {
		return "", err
	}
	inode, created, err := platform.Birth(path)
	if err != nil {
		return "", err
	}
	machine, _ := os.ReadFile("/etc/machine-id") // macOS and many containers have none
	return fmt.Sprintf("%s %d %d.%09d %s", bytes.TrimSpace(machine), inode, created.Sec, created.Nsec, path), nil
}
