// Package supervisor makes the disk from which service guests run eucad. Package agent is what runs there.
package supervisor

import (
	"errors"
	"fmt"
	"io"

	"github.com/kdomanski/iso9660"
)

const (
	// The primary volume descriptor has four dates of 17 bytes (ECMA-119, 8.4.26 to 8.4.29).
	datesAt   = 16*2048 + 813
	dateBytes = 17
	datesEnd  = datesAt + 4*dateBytes
	noDate    = "0000000000000000\x00"

	blockSize = 4096
)

// Image writes an ISO 9660 image with the one file "eucad". Its size is a multiple of 4096 bytes. The same program
// gives the same bytes, so that a guest can migrate.
func Image(w io.Writer, program io.Reader) error {
	iso, err := iso9660.NewWriter()
	if err == nil {
		out := &undated{w: w}
		err = errors.Join(iso.AddFile(program, "eucad"), iso.WriteTo(out, "supervisor"), iso.Cleanup(), out.pad())
	}
	if err != nil {
		return fmt.Errorf("create the supervisor's disk: %w", err)
	}
	return nil
}

// undated replaces the current time, which the library writes.
type undated struct {
	w      io.Writer
	offset int64
}

func (u *undated) Write(p []byte) (int, error) {
	if from, to := max(u.offset, datesAt), min(u.offset+int64(len(p)), datesEnd); from < to {
		p = append([]byte(nil), p...)
		for at := from; at < to; at++ {
			p[at-u.offset] = noDate[(at-datesAt)%dateBytes]
		}
	}
	u.offset += int64(len(p))
	return u.w.Write(p)
}

func (u *undated) pad() error {
	_, err := u.Write(make([]byte, -u.offset&(blockSize-1)))
	return err
}
