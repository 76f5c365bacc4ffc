package attach

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
)

// A guest's writes return though nobody reads, and a late reader gets the newest output.
func TestSlowReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		guest, port := net.Pipe()
		s := new(Table).Add(t.Context(), "i", Serial, port)
		guest.Write(make([]byte, 3*maxBuffered))
		guest.Write([]byte("the end"))
		guest.Close()
		synctest.Wait()
		if got, err := io.ReadAll(s); err != nil || len(got) != maxBuffered || !bytes.HasSuffix(got, []byte("the end")) {
			t.Errorf("read %d bytes, %v; want the last %d", len(got), err, maxBuffered)
		}
	})
}

func TestViewers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table Table
		ctx, cancel := context.WithCancel(t.Context())
		var streams []io.ReadWriteCloser
		for range maxViewers + 1 {
			_, port := net.Pipe()
			streams = append(streams, table.Add(ctx, "i", Screen, port))
		}
		_, readErr := streams[0].Read(make([]byte, 1))
		_, writeErr := streams[0].Write([]byte("x"))
		if !errors.Is(readErr, ErrReplaced) || !Permanent(writeErr) {
			t.Errorf("the oldest viewer: Read = %v, Write = %v; want ErrReplaced", readErr, writeErr)
		}
		cancel()
		if _, err := streams[1].Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("after its context has ended: Read = %v, want EOF", err)
		}
		if synctest.Wait(); len(table.streams) != 0 {
			t.Errorf("the table still has %v", table.streams)
		}
	})
}
