package config

import (
	"os"
	"path/filepath"
	"strings"

	"eucad/store/base/file"
)

// regionFile is in the state directory. It is not in the store, because eucad setup reads it whether or not eucad runs.
const regionFile = "region"

// FirstRegion returns the region in which a front end first started in the state directory, or "" if none has.
func FirstRegion(dir string) string {
	b, _ := os.ReadFile(filepath.Join(dir, regionFile)) // it serves only for a warning
	return strings.TrimSpace(string(b))
}

// RecordRegion makes c.Region the FirstRegion of c.Dir, unless that has one.
func (c *Config) RecordRegion() error {
	if FirstRegion(c.Dir) != "" {
		return nil
	}
	return file.Write(filepath.Join(c.Dir, regionFile), []byte(c.Region+"\n"))
}
