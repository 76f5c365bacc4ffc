// Package observe reports a database guest's load and text logs to the front end, and limits the size of those logs.
package observe

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"path/filepath"

	"eucad/api/rds/engine"
)

// The paths on the control channel. All take POST, and JSON. As in package server, paths and fields may only be added.
const (
	SamplePath   = "/observe/sample"   // answers with a Sample
	FilesPath    = "/observe/files"    // answers with a []File
	ReadPath     = "/observe/read"     // a Read; answers with a Portion
	ExportedPath = "/observe/exported" // a Position, which becomes File.Exported
)

// Register adds the paths to mux. state returns what the engine has last said.
func Register(mux *http.ServeMux, h engine.Host, state func() engine.State) {
	logs, load := logsOf(h), &meter{dir: h.Dir}
	handle(mux, SamplePath, func(struct{}) (Sample, error) {
		s, err := load.sample()
		now := state()
		s.Connections, s.Streaming, s.Lag = now.Connections, now.Streaming, now.Lag
		s.UsedTransactionIDs, s.Files = now.UsedTransactionIDs, logs.list()
		return s, err
	})
	handle(mux, FilesPath, func(struct{}) ([]File, error) { return logs.list(), nil })
	handle(mux, ReadPath, logs.read)
	handle(mux, ExportedPath, func(p Position) (struct{}, error) { return struct{}{}, logs.setExported(p) })
}

func logsOf(h engine.Host) logDir { return logDir(filepath.Join(h.Dir, engine.LogsDir)) }

func handle[In, Out any](mux *http.ServeMux, path string, answer func(In) (Out, error)) {
	mux.HandleFunc("POST "+path, func(w http.ResponseWriter, r *http.Request) {
		var in In
		if err := json.NewDecoder(r.Body).Decode(&in); err != nil && err != io.EOF {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		switch out, err := answer(in); {
		case errors.Is(err, fs.ErrNotExist):
			http.Error(w, err.Error(), http.StatusNotFound)
		case err != nil:
			http.Error(w, err.Error(), http.StatusInternalServerError)
		default:
			json.NewEncoder(w).Encode(out) // fails only if the front end is gone
		}
	})
}
