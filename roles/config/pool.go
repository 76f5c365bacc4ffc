package config

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
)

// CheckPoolExists refuses a missing directory in --volumes or --volume-pool. Creating it would put the volumes of a
// mistyped or unmounted path on the root disk.
func CheckPoolExists(location string) error {
	if location == "" || strings.HasPrefix(location, "rbd:") {
		return nil
	}
	if _, err := os.Stat(location); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the volume pool %s does not exist; correct the path, mount its disk, or create the directory",
			location)
	}
	return nil
}
