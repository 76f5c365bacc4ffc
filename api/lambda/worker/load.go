package worker

import (
	"bufio"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"mime/multipart"
	"net/http"
	"os"
	"path/filepath"
	"strings"
)

const (
	taskDir    = "var/task"
	runtimeDir = "var/runtime"
	layerDir   = "opt"

	maxArchive = maxUnzipped + 2*maxDirectory // uncompressed files, and two headers for each
)

//go:embed loaders/*.py loaders/*js
var loaders embed.FS

// WriteLoaders writes the programs that run Python and Node.js handlers to var/runtime below root.
func WriteLoaders(root string) error {
	files, _ := fs.Sub(loaders, "loaders") // the name is valid
	return os.CopyFS(filepath.Join(root, runtimeDir), files)
}

// code is a loaded function.
type code struct {
	Function
	interpreter string // empty for provided runtimes
	ordinary    bool   // see isOrdinary
}

func (w *Worker) path(names ...string) string {
	return filepath.Join(w.config.Root, filepath.Join(names...))
}

func (w *Worker) load(r *http.Request) error {
	w.loading.Lock()
	defer w.loading.Unlock()
	if w.used {
		return errors.New("this worker has already been sent a function")
	}
	body := bufio.NewReaderSize(r.Body, 64<<10)
	boundary, err := body.ReadSlice('\n')
	if err != nil {
		return err
	}
	parts := multipart.NewReader(body, strings.TrimSpace(string(boundary)))
	header, err := parts.NextRawPart()
	if err != nil {
		return err
	}
	c := new(code)
	if err := json.NewDecoder(header).Decode(&c.Function); err != nil {
		return err
	}
	if languageOf(c.Runtime) != provided {
		if c.interpreter, err = w.config.Interpreter(c.Runtime); err != nil {
			return err
		}
	}
	w.used = true // even a failure leaves files behind
	if err := errors.Join(w.unpackParts(parts), w.addResponseModule(c.Function)); err != nil {
		return err
	}
	c.ordinary = w.isOrdinary(c.Function)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.code = c
	return nil
}

// unpackParts spools each archive, because a ZIP file is read from its end.
func (w *Worker) unpackParts(parts *multipart.Reader) error {
	spool, err := os.CreateTemp(w.config.Spool, "archive")
	if err != nil {
		return err
	}
	defer os.Remove(spool.Name())
	defer spool.Close()
	u := new(unpacker)
	for dir := taskDir; ; dir = layerDir {
		part, err := parts.NextRawPart()
		if err == io.EOF && dir == layerDir {
			return nil
		}
		if err != nil {
			return err
		}
		buffer := bufio.NewWriterSize(io.NewOffsetWriter(spool, 0), 64<<10)
		size, err := io.Copy(buffer, http.MaxBytesReader(nil, part, maxArchive))
		if err := errors.Join(err, buffer.Flush()); err != nil {
			return fmt.Errorf("receive an archive: %w", err)
		}
		if err := u.unpack(w.path(dir), spool, size); err != nil {
			return err
		}
	}
}

func (w *Worker) addResponseModule(f Function) error {
	name := map[language]string{python: "cfnresponse.py", node: "cfn-response.js"}[languageOf(f.Runtime)]
	if !f.Inline || name == "" {
		return nil
	}
	if err := os.Symlink(w.path(runtimeDir, name), w.path(taskDir, name)); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}
