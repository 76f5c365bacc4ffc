// Package marker reads and writes the file that identifies a directory of data; see package identity.
package marker

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"eucad/store/base/file"
)

// Name is that of the file. It is hidden, so backups leave it out.
const Name = ".eucad-id"

// Read returns the ID of a directory, or "" if it has none or does not exist.
func Read(dir string) (string, error) {
	b, err := os.ReadFile(filepath.Join(dir, Name))
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return strings.TrimSpace(string(b)), err
}

// Write gives a directory an ID durably, unless it has one.
func Write(dir, id string) error {
	_, err := file.Make(filepath.Join(dir, Name), []byte(id+"\n"))
	return err
}
