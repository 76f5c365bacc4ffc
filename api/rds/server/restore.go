package server

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"

	"eucad/api/rds/channel"
)

// receiveLog turns the archived pieces back into the engine's files. An attempt that fails is repeated from the start.
func (s *Server) receiveLog(w http.ResponseWriter, r *http.Request) {
	s.receiving.Lock()
	defer s.receiving.Unlock()
	s.mu.Lock()
	wanted := s.status.Phase == channel.NeedsLog && !s.haveLog
	s.mu.Unlock()
	if !wanted {
		return
	}
	if err := s.writeLog(r.Body); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	s.update(func(*channel.Status) { s.haveLog = true })
	signal(s.wake)
}

func (s *Server) writeLog(pieces io.Reader) error {
	if err := s.emptyDir(restoreDir); err != nil {
		return err
	}
	key := s.currentRecord().Key
	var last channel.Cursor
	for buffer, skipped := make([]byte, channel.MaxPiece), ""; ; {
		var size uint32
		if err := binary.Read(pieces, binary.BigEndian, &size); err != nil || size == 0 {
			return err
		}
		whole := buffer[:min(size, channel.MaxPiece)]
		if _, err := io.ReadFull(pieces, whole); err != nil {
			return err
		}
		p, data, err := unseal(key, whole)
		if err != nil {
			return err
		}
		name, from := p.End.File, p.End.Offset-p.Bytes
		switch {
		case last.File == "" && from > 0:
			// The snapshot has the beginning of the first file, unless it needs nothing of that file any more.
			if err = s.copyBeginning(name, from); errors.Is(err, fs.ErrNotExist) {
				skipped, err = name, nil
			}
		case name == last.File && from != last.Offset, name != last.File && from != 0:
			err = fmt.Errorf("the archive lacks the log before byte %d of %s", from, name)
		}
		if last = p.End; err == nil && name != skipped {
			err = s.appendLog(name, data)
		}
		if err != nil {
			return err
		}
	}
}

func (s *Server) copyBeginning(name string, size int64) error {
	f, err := s.openLog(name)
	if err != nil {
		return err
	}
	defer f.Close()
	return s.WriteFile(filepath.Join(s.Dir, restoreDir, filepath.Base(name)), io.LimitReader(f, size))
}

func (s *Server) appendLog(name string, data []byte) error {
	name = filepath.Join(s.Dir, restoreDir, filepath.Base(name))
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Chown(s.UID, s.GID), f.Close())
}
