package observe

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"syscall"
	"time"
)

// LogTypes has the text logs that an engine may write, each with its name in EnableCloudwatchLogsExports.
var LogTypes = map[string]string{
	"error/postgresql.log":          "postgresql",
	"error/mysql-error.log":         "error",
	"slowquery/mysql-slowquery.log": "slowquery",
	"general/mysql-general.log":     "general",
}

// MaxPortion limits Portion.Data, as AWS limits DownloadDBLogFilePortion.
const MaxPortion = 1 << 20

// exportedSuffix names the file with File.Exported, which so outlasts front ends and reboots.
const exportedSuffix = ".exported"

// A File is a text log. A byte keeps its offset when older ones are discarded.
type File struct {
	Name       string
	Start, End int64 // of what is kept
	Exported   int64 // CloudWatch Logs has what is before it; between Start and End
	Written    time.Time
}

// A Position is an offset in a File.
type Position struct {
	Name   string
	Offset int64
}

// A Read asks for the lines from a position on, or with Tail for the last ones.
type Read struct {
	Position
	Tail  bool
	Lines int // at most; 0 for no limit
}

// A Portion has whole lines, unless one is longer than MaxPortion.
type Portion struct {
	Data []byte
	Next int64
	More bool
}

// A logDir is a directory in which the engine's user can write, so nothing in it is trusted.
type logDir string

// open returns a plain file that has no other name.
func (d logDir) open(name string, flag int) (*os.File, fs.FileInfo, error) {
	root, err := os.OpenRoot(string(d))
	if err != nil {
		return nil, nil, err
	}
	defer root.Close()
	f, err := root.OpenFile(name, flag|syscall.O_NONBLOCK, 0o600) // a named pipe would block
	if err != nil {
		return nil, nil, err
	}
	info, err := f.Stat()
	if err == nil && (!info.Mode().IsRegular() || info.Sys().(*syscall.Stat_t).Nlink != 1) {
		err = fmt.Errorf("%s is not a plain file: %w", name, fs.ErrNotExist)
	}
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	return f, info, nil
}

func (d logDir) list() (all []File) {
	for _, name := range slices.Sorted(maps.Keys(LogTypes)) {
		if f, info, err := d.open(name, os.O_RDONLY); err == nil {
			f.Close()
			all = append(all, File{Name: name, Start: firstKept(info.Size()), End: info.Size(),
				Exported: within(d.exported(name), info.Size()), Written: info.ModTime()})
		}
	}
	return all
}

// within returns the offset at which a reader continues. After a truncation, that is the beginning.
func within(offset, size int64) int64 {
	if offset > size {
		offset = 0
	}
	return max(offset, firstKept(size))
}

func (d logDir) exported(name string) (offset int64) {
	if f, _, err := d.open(name+exportedSuffix, os.O_RDONLY); err == nil {
		defer f.Close()
		fmt.Fscan(io.LimitReader(f, 32), &offset) // without a number, all is exported again
	}
	return offset
}

func (d logDir) setExported(p Position) error {
	if LogTypes[p.Name] == "" {
		return fs.ErrNotExist
	}
	f, _, err := d.open(p.Name+exportedSuffix, os.O_WRONLY|os.O_CREATE)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "%-20d\n", p.Offset) // the size never changes, so a full volume does not matter
	return errors.Join(err, f.Close())
}

func (d logDir) read(r Read) (Portion, error) {
	if LogTypes[r.Name] == "" {
		return Portion{}, fs.ErrNotExist
	}
	f, info, err := d.open(r.Name, os.O_RDONLY)
	if err != nil {
		return Portion{}, err
	}
	defer f.Close()
	size := info.Size()
	if r.Tail {
		r.Offset = max(0, size-MaxPortion)
	}
	from := within(r.Offset, size)
	data := make([]byte, min(size-from, MaxPortion))
	n, err := f.ReadAt(data, from)
	if err != nil && err != io.EOF {
		return Portion{}, err
	}
	data = data[:n]
	start, end := 0, bytes.LastIndexByte(data, '\n')+1
	if from > 0 && (r.Tail || from != r.Offset) { // it may be inside a line
		start = bytes.IndexByte(data, '\n') + 1
	}
	if end == 0 && n == MaxPortion {
		end = n
	}
	kept := limitLines(data[start:end], r)
	next := from + int64(start+len(kept))
	if r.Tail {
		next = from + int64(end)
	}
	return Portion{kept, next, next < from+int64(end) || from+int64(n) < size}, nil
}

func limitLines(text []byte, r Read) []byte {
	if r.Lines <= 0 {
		return text
	}
	lines := bytes.Count(text, []byte("\n"))
	if lines <= r.Lines {
		return text
	}
	before, cut := r.Lines, 0
	if r.Tail {
		before = lines - r.Lines
	}
	for range before {
		cut += bytes.IndexByte(text[cut:], '\n') + 1
	}
	if r.Tail {
		return text[cut:]
	}
	return text[:cut]
}
