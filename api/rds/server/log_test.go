package server

import (
	"bytes"
	"context"
	"encoding/binary"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"eucad/api/rds/channel"
	"eucad/api/rds/engine"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// logOnly is an engine's log without the engine.
type logOnly struct {
	engine.Engine
	dir string
}

func (l logOnly) LogDir() string                              { return l.dir }
func (logOnly) Release(context.Context, engine.LogFile) error { return nil }

func (l logOnly) LogFiles(context.Context) (all []engine.LogFile, _ error) {
	entries, err := os.ReadDir(l.dir)
	for _, e := range entries {
		info, _ := e.Info()
		all = append(all, engine.LogFile{Name: e.Name(), Size: info.Size()})
	}
	return all, err
}

func logServer(t *testing.T, key []byte, files map[string][]byte) *Server {
	s := &Server{Config: Config{Host: engine.Host{Dir: t.TempDir(), UID: os.Getuid(), GID: os.Getgid()},
		Engine: logOnly{dir: t.TempDir()}}, record: record{Key: key}}
	s.applied = &channel.Desired{Role: channel.Primary, Settings: engine.Settings{Archive: true}}
	for name, content := range files {
		must(t, os.WriteFile(filepath.Join(s.Engine.LogDir(), name), content, 0o600))
	}
	return s
}

func stream(pieces ...[]byte) *bytes.Buffer {
	var b []byte
	for _, p := range append(pieces, nil) {
		b = append(binary.BigEndian.AppendUint32(b, uint32(len(p))), p...)
	}
	return bytes.NewBuffer(b)
}

func TestArchivedLog(t *testing.T) {
	random, key := rand.NewChaCha8([32]byte{}), newKey()
	files := map[string][]byte{"1": make([]byte, 5000), "2": make([]byte, pieceBytes+10), "3": make([]byte, 3), "4": {}}
	for _, content := range files {
		random.Read(content)
	}
	atSnapshot := map[string][]byte{"1": files["1"][:3000]}
	start, _, err := logServer(t, key, map[string][]byte{"1": files["1"][:2000]}).readPiece(t.Context(), channel.Cursor{})
	must(t, err)
	source := logServer(t, key, files)
	var pieces [][]byte
	for p := (channel.Piece{End: start.End}); p.Time.IsZero(); {
		var data []byte
		if p, data, err = source.readPiece(t.Context(), p.End); err != nil || p.Gap {
			t.Fatalf("%+v, %v", p, err)
		}
		pieces = append(pieces, seal(key, p, data))
	}

	restored := logServer(t, key, atSnapshot)
	must(t, restored.writeLog(stream(pieces...)))
	for name, want := range files {
		if got, _ := os.ReadFile(filepath.Join(restored.Dir, restoreDir, name)); !bytes.Equal(got, want) {
			t.Errorf("the file %s has %d bytes, which differ from its %d", name, len(got), len(want))
		}
	}

	cut := stream(pieces...)
	cut.Truncate(cut.Len() - 4)
	for want, err := range map[string]error{
		"lacks the log": restored.writeLog(stream(pieces[0], pieces[2])),
		"damaged":       logServer(t, newKey(), atSnapshot).writeLog(stream(pieces...)),
		"EOF":           restored.writeLog(cut),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error = %v, want %s", err, want)
		}
	}

	for name, log := range map[string]map[string][]byte{
		"released": {"2": files["2"]}, "rolled back": {"1": files["1"][:1000]}, "written again": {"1": files["2"]},
	} {
		if p, _, err := logServer(t, key, log).readPiece(t.Context(), start.End); !p.Gap || err != nil {
			t.Errorf("a log that is %s continues with %+v, %v", name, p, err)
		}
	}
}
