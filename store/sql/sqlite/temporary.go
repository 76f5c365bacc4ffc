package sqlite

import (
	"path/filepath"
	"strings"
	"sync"
)

var temporaryDirs sync.Map // a set of paths that end in a slash

// MarkTemporary declares that dir is deleted when this process ends. Databases that are opened below it, until unmark
// is called, commit without waiting for the disk. PRAGMA synchronous cannot do that here; see log.go.
func MarkTemporary(dir string) (unmark func(), err error) {
	if dir, err = filepath.EvalSymlinks(dir); err != nil { // as SQLite does
		return nil, err
	}
	temporaryDirs.Store(dir+"/", nil)
	return func() { temporaryDirs.Delete(dir + "/") }, nil
}

func isTemporary(file string) bool {
	for dir := range temporaryDirs.Range {
		if strings.HasPrefix(file, dir.(string)) {
			return true
		}
	}
	return false
}
