// Package static embeds and serves the console's scripts, styles and images.
//
// The files under vendor are unmodified libraries with their licences. scripts/vendor makes their archive.
package static

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"io"
	"io/fs"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"

	"github.com/klauspost/compress/zstd"
)

// Prefix starts the path of every file.
const Prefix = "/static/"

//go:embed *.css *.js *.svg vendor.tar.zst
var files embed.FS

// libraries unpacks the archive on first use.
var libraries = sync.OnceValues(func() (map[string][]byte, error) {
	f, err := files.Open("vendor.tar.zst")
	if err != nil {
		return nil, err
	}
	z, err := zstd.NewReader(f, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	defer z.Close()
	all := map[string][]byte{}
	for archive := tar.NewReader(z); ; {
		h, err := archive.Next()
		if err == io.EOF {
			return all, nil
		}
		if err == nil && h.Typeflag == tar.TypeReg {
			all[h.Name], err = io.ReadAll(archive)
		}
		if err != nil {
			return nil, err
		}
	}
})

func read(name string) ([]byte, error) {
	if !strings.HasPrefix(name, "vendor/") {
		return files.ReadFile(name)
	}
	all, err := libraries()
	if err == nil && all[name] == nil {
		err = fs.ErrNotExist
	}
	return all[name], err
}

// version is part of every URL, so that browsers can cache files for ever and still see an upgrade.
var version = sync.OnceValue(func() string {
	h := sha256.New()
	fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, _ error) error {
		b, _ := files.ReadFile(name) // a directory has no content
		h.Write(b)
		return nil
	})
	return hex.EncodeToString(h.Sum(nil)[:6])
})

// URL returns the path at which a file is served.
func URL(name string) string { return Prefix + version() + "/" + name }

// contentTypes does not depend on the host's mime.types. Other files are licences.
var contentTypes = map[string]string{".css": "text/css", ".js": "text/javascript", ".mjs": "text/javascript",
	".svg": "image/svg+xml"}

var compressed sync.Map // of []byte, by file name

// Serve answers a request for a file.
func Serve(w http.ResponseWriter, r *http.Request) {
	asked, name, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, Prefix), "/")
	content, err := read(name)
	if err != nil {
		http.NotFound(w, r)
		return
	}
	h := w.Header()
	if asked == version() { // otherwise a page from before an upgrade is asking
		h.Set("Cache-Control", "public, max-age=31536000, immutable")
	}
	contentType, ok := contentTypes[path.Ext(name)]
	if !ok {
		contentType = "text/plain"
	}
	h.Set("Content-Type", contentType+"; charset=utf-8")
	h.Set("Vary", "Accept-Encoding")
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		h.Set("Content-Encoding", "gzip")
		content = compress(name, content)
	}
	h.Set("Content-Length", strconv.Itoa(len(content)))
	w.Write(content)
}

func compress(name string, content []byte) []byte {
	if b, ok := compressed.Load(name); ok {
		return b.([]byte)
	}
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	z.Write(content) // writing to memory cannot fail
	z.Close()
	compressed.Store(name, b.Bytes())
	return b.Bytes()
}
