package server

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"

	"eucad/api/rds/channel"
	"eucad/api/rds/engine"
)

const (
	shipEvery  = 2 * time.Second
	pieceBytes = 4 << 20

	// A Cursor's sum covers sumBytes, but not the beginning of a file, where MySQL changes a flag.
	sumBytes, mutableBytes = 1 << 10, 128
)

// serveLog answers when there is new log, at most every shipEvery unless much is waiting.
func (s *Server) serveLog(w http.ResponseWriter, r *http.Request) {
	var in channel.LogRequest
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	s.shipping.Lock()
	defer s.shipping.Unlock()
	for ctx, urgent := r.Context(), in.After.File == ""; ctx.Err() == nil; {
		if !urgent {
			select {
			case <-ctx.Done():
				return
			case <-s.flush:
				urgent = true
			case <-time.After(time.Until(s.nextPiece)):
			}
		}
		p, data, err := s.readPiece(ctx, in.After)
		if s.nextPiece = time.Now().Add(shipEvery); err != nil { // the engine is not serving, which the status says
			pause(ctx, shipEvery/10, nil)
			s.nextPiece = time.Time{}
			continue
		}
		if p.Time.IsZero() {
			s.nextPiece = time.Time{}
		}
		if urgent || p.Bytes > 0 || p.Gap {
			w.Write(seal(s.currentRecord().Key, p, data)) // the front end asks again if this fails
			return
		}
	}
}

// readPiece returns the log after a position, as far as it is in one file.
func (s *Server) readPiece(ctx context.Context, after channel.Cursor) (p channel.Piece, _ []byte, _ error) {
	s.mu.Lock()
	d := s.applied
	s.mu.Unlock()
	if d == nil || d.Role != channel.Primary || !d.Archive {
		return p, nil, errors.New("there is no log to archive")
	}
	p.Time = time.Now()
	files, err := s.Engine.LogFiles(ctx)
	if err != nil {
		return p, nil, err
	}
	at := slices.IndexFunc(files, func(f engine.LogFile) bool { return f.Name == after.File && f.Size >= after.Offset })
	if at >= 0 {
		if found, _, err := s.readLog(after.File, after.Offset, after.Offset); errors.Is(err, fs.ErrNotExist) {
			at = -1
		} else if err != nil {
			return p, nil, err
		} else if found != after {
			at = -1
		}
	}
	if at < 0 {
		last := files[len(files)-1]
		p.End, _, err = s.readLog(last.Name, last.Size, last.Size)
		p.Gap = after.File != ""
		return p, nil, err
	}
	if s.released != after.File && s.Engine.Release(ctx, engine.LogFile{Name: after.File, Size: after.Offset}) == nil {
		s.released = after.File
	}
	from := after.Offset
	for ; from == files[at].Size && at+1 < len(files) && files[at+1].Size > 0; at++ {
		from = 0
	}
	to := min(files[at].Size, from+pieceBytes)
	if to < files[at].Size || at+1 < len(files) && files[at+1].Size > 0 {
		p.Time = time.Time{}
	}
	var data []byte
	p.End, data, err = s.readLog(files[at].Name, from, to)
	p.Bytes = to - from
	return p, data, err
}

// openLog opens a file of the engine's, which could otherwise lead to one that only root may read.
func (s *Server) openLog(name string) (*os.File, error) {
	return os.OpenInRoot(s.Engine.LogDir(), name)
}

// readLog returns a part of a file, and the position after it.
func (s *Server) readLog(name string, from, to int64) (channel.Cursor, []byte, error) {
	end := channel.Cursor{File: name, Offset: to}
	if to == 0 {
		return end, nil, nil
	}
	f, err := s.openLog(name)
	if err != nil {
		return end, nil, err
	}
	defer f.Close()
	summed := min(to, max(to-sumBytes, mutableBytes))
	first := min(from, summed)
	data := make([]byte, to-first)
	if _, err := io.ReadFull(io.NewSectionReader(f, first, to-first), data); err != nil {
		return end, nil, fmt.Errorf("read %s: %w", name, err)
	}
	end.Sum = crc32.ChecksumIEEE(data[summed-first:])
	return end, data[from-first:], nil
}

func logCipher(key []byte) cipher.AEAD {
	block, _ := aes.NewCipher(key) // newKey's size is valid
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}

// Only invalid options are errors. The cipher makes a checksum unnecessary.
var (
	packer = sync.OnceValue(func() *zstd.Encoder {
		w, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest),
			zstd.WithWindowSize(1<<20), zstd.WithEncoderCRC(false))
		return w
	})
	unpacker = sync.OnceValue(func() *zstd.Decoder {
		r, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
		return r
	})
)

func position(p channel.Piece) []byte { return fmt.Append(nil, p.End, p.Bytes) }

func seal(key []byte, p channel.Piece, data []byte) []byte {
	return logCipher(key).Seal(p.Line(), nil, packer().EncodeAll(data, nil), position(p))
}

func unseal(key, whole []byte) (channel.Piece, []byte, error) {
	p, data, err := channel.SplitPiece(whole)
	if err != nil {
		return p, nil, err
	}
	if data, err = logCipher(key).Open(nil, nil, data, position(p)); err != nil {
		return p, nil, fmt.Errorf("the archive of %s is damaged: %w", p.End.File, err)
	}
	data, err = unpacker().DecodeAll(data, make([]byte, 0, p.Bytes))
	return p, data, err
}
