package control

import (
	"bytes"
	"io"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"
)

func TestFloodOfFramesIsDelayed(t *testing.T) {
	const ping, empty = "\x00\x00\x08\x06\x00\x00\x00\x00\x0012345678", "\x00\x00\x00\x04\x01\x00\x00\x00\x00"
	large := "\x00\x40\x00\x00\x00\x00\x00\x00\x01" + string(make([]byte, 0x4000))
	for _, tt := range []struct {
		frame          string
		frames, pauses int
	}{{ping, 5500, 4}, {empty, 5500, 4}, {large, 100, 0}} {
		synctest.Test(t, func(t *testing.T) {
			in, start := bytes.Repeat([]byte(tt.frame), tt.frames), time.Now()
			out, err := io.ReadAll(&pacedFrames{Reader: iotest.HalfReader(bytes.NewReader(in))})
			if pauses := int(time.Since(start) / paceWindow); err != nil || !bytes.Equal(out, in) || pauses != tt.pauses {
				t.Errorf("%d frames of %d bytes: %d pauses, %v; want %d", tt.frames, len(tt.frame), pauses, err, tt.pauses)
			}
		})
	}
}
