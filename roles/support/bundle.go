package support

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"eucad/store/base/file"
	"eucad/store/base/inert"
	"eucad/store/base/lazy"
)

const (
	maxBundle = 1 << 30 // bytes before compression
	maxParts  = 32      // of one host, whose answer is not trusted
)

var safeName = lazy.Regexp(`^\w[\w.-]{0,63}$`)

// A Bundle is a .tar.gz with a folder for each host. Its file appears only once it is whole. Add and Miss are safe for
// concurrent use.
type Bundle struct {
	path    string
	scrub   *Scrubber
	created time.Time
	temp    *os.File
	gzip    *gzip.Writer

	mu        sync.Mutex
	tar       *tar.Writer
	left      int            // bytes until maxBundle
	files     map[string]int // by folder
	missing   []Gap
	truncated []string
}

// A Gap is a host or a part that a Bundle lacks.
type Gap struct {
	What string `json:"what"`
	Why  string `json:"why"`
}

// Create begins a Bundle that only its owner can read. The caller closes it.
func Create(path string, scrub *Scrubber) (*Bundle, error) {
	if _, err := os.Lstat(path); err == nil {
		return nil, os.ErrExist
	}
	temp, err := os.CreateTemp(filepath.Dir(path), ".eucad-report-*")
	if err != nil {
		return nil, err
	}
	zip := gzip.NewWriter(temp)
	return &Bundle{path: path, scrub: scrub, created: time.Now().Truncate(time.Second), temp: temp, gzip: zip,
		tar: tar.NewWriter(zip), left: maxBundle, files: map[string]int{}, missing: []Gap{}}, nil
}

// Add writes parts into a folder. An error means that the file cannot be written.
func (b *Bundle) Add(folder string, parts []Part) error {
	if len(parts) == 0 || len(parts) > maxParts || !filepath.IsLocal(folder) ||
		slices.ContainsFunc(parts, func(p Part) bool { return !safeName.MatchString(p.Name) }) {
		b.Miss(folder, "its answer is malformed")
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range parts {
		name := path.Join(folder, p.Name)
		if len(p.Data) > b.left {
			p.Data, p.Problem = nil, "the report has reached its size limit; choose fewer hosts with --hosts"
		}
		if p.Problem != "" {
			if b.miss(name, p.Problem); len(p.Data) == 0 {
				continue
			}
		}
		if p.Truncated {
			b.truncated = append(b.truncated, name)
		}
		b.files[folder]++
		b.left -= len(p.Data)
		if err := b.write(name, p.Data); err != nil {
			return err
		}
	}
	return nil
}

// Miss records what could not be collected.
func (b *Bundle) Miss(what, why string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.miss(what, why)
}

func (b *Bundle) miss(what, why string) {
	why = inert.Text(strings.ReplaceAll(b.scrub.Text(why), "\n", "; "), "")
	b.missing = append(b.missing, Gap{what, fmt.Sprintf("%.500s", why)})
}

func (b *Bundle) write(name string, data []byte) error {
	err := b.tar.WriteHeader(
		&tar.Header{Name: "eucad-report/" + name, Mode: 0o600, Size: int64(len(data)), ModTime: b.created})
	if err == nil {
		_, err = b.tar.Write(data)
	}
	return err
}

// Finish adds the index, gives the file its name, and returns what it lacks.
func (b *Bundle) Finish(version string) ([]Gap, error) {
	slices.SortFunc(b.missing, func(a, b Gap) int { return cmp.Compare(a.What, b.What) })
	index := fmt.Appendf(nil, "Report of eucad %s, made at %s\nRead profiles with go tool pprof.\n\n", version,
		b.created.Format(time.RFC3339))
	for _, folder := range slices.Sorted(maps.Keys(b.files)) {
		index = fmt.Appendf(index, "collected  %s: %d files\n", folder, b.files[folder])
	}
	for _, name := range slices.Sorted(slices.Values(b.truncated)) {
		index = fmt.Appendf(index, "truncated  %s: only its last %d MiB\n", name, maxPart>>20)
	}
	for _, gap := range b.missing {
		index = fmt.Appendf(index, "missing    %s: %s\n", gap.What, gap.Why)
	}
	if err := cmp.Or(b.write("index.txt", index), b.tar.Close(), b.gzip.Close()); err != nil {
		return nil, err
	}
	return b.missing, file.Publish(b.temp, b.path)
}

// Close removes an unfinished file.
func (b *Bundle) Close() {
	b.temp.Close()
	os.Remove(b.temp.Name())
}
