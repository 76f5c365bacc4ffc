package selinux

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"strings"

	"golang.org/x/sys/unix"
)

// Types of files.
const (
	Machine      = "eucad_machine_t" // directories that guests can only pass through
	Log          = "eucad_log_t"     // console logs, which virtlogd writes
	Image        = "svirt_image_t"   // what guests can write
	Content      = "virt_content_t"  // what guests can read
	LibvirtState = "virt_var_lib_t"
)

// A Level is the last part of a context, such as "s0:c1,c2". A guest needs all categories of a file to use it.
type Level string

// Levels that are not a guest's.
const (
	Everyone Level = "s0"
	Nobody   Level = "s0:c0.c1023"
)

const categories = 1024

// NewLevel returns a random level that is not taken.
func NewLevel(taken map[Level]bool) Level {
	for {
		a, b := rand.N(categories), rand.N(categories)
		if level := Level(fmt.Sprintf("s0:c%d,c%d", a, b)); a < b && !taken[level] {
			return level
		}
	}
}

// Context returns that of a file.
func Context(fileType string, l Level) string {
	return "system_u:object_r:" + fileType + ":" + string(l)
}

// Split returns the type and the level of a context, or nothing if it is malformed.
func Split(context string) (string, Level) {
	parts := strings.SplitN(context, ":", 4)
	if len(parts) < 4 {
		return "", ""
	}
	return parts[2], Level(parts[3])
}

// A Label is what a file should have, if it exists. Symbolic links are not followed, because guests can create them.
type Label struct {
	Path  string
	Type  string
	Level Level
}

const attribute = "security.selinux"

// Check returns an error if the file has another label.
func (l Label) Check() error {
	var b [1024]byte
	n, err := unix.Lgetxattr(l.Path, attribute, b[:])
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read the label of %s: %w", l.Path, err)
	}
	fileType, level := Split(strings.TrimRight(string(b[:n]), "\x00"))
	// A new log's level depends on the policy, and does not matter: no guest can use its type.
	if fileType != l.Type || level != l.Level && l.Type != Log {
		return fmt.Errorf("%s has %s:%s instead of %s:%s", l.Path, fileType, level, l.Type, l.Level)
	}
	return nil
}

// Apply sets the labels that differ, and returns how many it has set.
func Apply(labels ...Label) (changed int, err error) {
	var errs []error
	for _, l := range labels {
		if l.Check() == nil {
			continue
		}
		switch err := unix.Lsetxattr(l.Path, attribute, []byte(Context(l.Type, l.Level)+"\x00"), 0); {
		case err == nil:
			changed++
		case errors.Is(err, errors.ErrUnsupported):
			errs = append(errs, fmt.Errorf("the file system of %s cannot store SELinux labels: use a local one, "+
				"mounted without context=", l.Path))
		case !errors.Is(err, fs.ErrNotExist):
			errs = append(errs, fmt.Errorf("set the SELinux label of %s: %w", l.Path, err))
		}
	}
	return changed, errors.Join(errs...)
}
