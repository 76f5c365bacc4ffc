package disk

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"os"
	"slices"

	"eucad/store/base/file"
	"eucad/store/base/size"
)

// An input is the file that somebody brings, as it comes in.
type input struct {
	ctx   context.Context
	r     io.Reader
	done  int64
	total int64 // -1: not known
	max   int64
	step  string
	say   func(step string, done, total int64)
	room  func() (int64, error) // where it is written
	eof   bool
	err   error // what else ended it
}

func (in *input) Read(b []byte) (int, error) {
	if in.err = context.Cause(in.ctx); in.err != nil {
		return 0, in.err
	}
	n, err := in.r.Read(b)
	in.done += int64(n)
	if in.done > in.max {
		err = tooLong(in.max)
	}
	if in.eof = err == io.EOF; !in.eof {
		in.err = err
	}
	in.say(in.step, in.done, in.total)
	return n, err
}

func tooLong(most int64) error { return badf("The file is larger than %s.", size.Text(most)) }

// writeTo keeps the input, decompressed if packed says that it may be, in f,
// and returns the length of that.
func (in *input) writeTo(f *os.File, packed bool) (int64, error) {
	br := bufio.NewReaderSize(in, 64<<10)
	content, packing := io.NopCloser(io.Reader(br)), ""
	var err error
	if packed {
		content, packing, err = unpack(in.ctx, br)
	}
	out := sparseFile{f: f, max: in.max, room: in.room}
	if err == nil {
		defer content.Close()
		// Without the methods that would choose the length of writes.
		_, err = io.CopyBuffer(struct{ io.Writer }{&out}, struct{ io.Reader }{content}, make([]byte, 1<<20))
	}
	if err == nil { // a checksum of the whole file is compared at its end
		_, err = io.Copy(io.Discard, br)
	}
	switch {
	case in.ctx.Err() != nil:
		return 0, context.Cause(in.ctx)
	case in.err != nil:
		return 0, in.err // whatever a decompressor made of it
	case out.err != nil:
		return 0, out.err
	case in.eof && in.done < in.total:
		return 0, badf("The file is truncated: only %d of its %d bytes were received.", in.done, in.total)
	case err != nil:
		return 0, badf("The file cannot be decompressed: it is truncated or is not valid %s (%v).", packing, err)
	case out.size == 0:
		return 0, badf("The file is empty.")
	}
	return out.size, f.Truncate(out.size)
}

// A sparseFile writes to a file from its start, and leaves holes where there
// are only zeros.
type sparseFile struct {
	f         *os.File
	size, max int64
	room      func() (int64, error)
	err       error
}

var zeros [64 << 10]byte

func (s *sparseFile) Write(b []byte) (int, error) {
	if s.size+int64(len(b)) > s.max {
		s.err = tooLong(s.max)
		return 0, s.err
	}
	room, err := s.room()
	if err == nil && room < int64(len(b)) {
		err = file.ErrNoRoom
	}
	if s.err = err; err != nil {
		return 0, err
	}
	for part := range slices.Chunk(b, len(zeros)) {
		if !bytes.Equal(part, zeros[:len(part)]) {
			if _, s.err = s.f.WriteAt(part, s.size); s.err != nil {
				return 0, s.err
			}
		}
		s.size += int64(len(part))
	}
	return len(b), nil
}
