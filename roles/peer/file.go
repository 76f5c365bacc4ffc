package peer

import (
	"os"
	"path/filepath"

	"eucad/store/base/file"
)

// makeSecret writes b unless the file is there, and returns what it has then:
// of two that start at once, both get the same.
func makeSecret(path string, b []byte) ([]byte, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	return file.Make(path, b)
}
