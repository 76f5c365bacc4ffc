package sim

import (
	"bytes"
	"io"
	"strings"
	"testing"
)

const (
	clientHello = "RFB 003.008\n\x01\x01"
	nextUpdate  = "\x03\x01\x00\x00\x00\x00\x02\xd0\x01\x90"
	keyDown     = "\x04\x01\x00\x00\x00\x00\x00a"
	bytePixels  = "\x00\x00\x00\x00\x08\x08\x00\x01\x00\x07\x00\x07\x00\x03\x00\x03\x06\x00\x00\x00"
)

// A request for changes is answered only once a key has moved the cursor.
func TestScreenFollowsKeys(t *testing.T) {
	t.Parallel()
	const rest = "\x02\x00\x00\x01\x00\x00\x00\x00" + "\x05\x00\x00\x01\x00\x01" + "\x06\x00\x00\x00\x00\x00\x00\x02hi"
	var out bytes.Buffer
	s := screen{in: strings.NewReader(clientHello + bytePixels + rest + nextUpdate + nextUpdate + keyDown + nextUpdate),
		out: &out, pixelSize: 4, changed: true}
	if err := s.serve("x"); err != io.EOF {
		t.Fatal(err)
	}
	const handshake, header, pixels = 12 + 2 + 4 + 24 + 1, 16, screenWidth * screenHeight
	if out.Len() != handshake+2*(header+pixels) {
		t.Fatalf("it sent %d bytes, want two updates", out.Len())
	}
	if at := bytes.IndexByte(out.Bytes()[out.Len()-pixels:], 0xff); at != cellWidth {
		t.Errorf("the cursor is at pixel %d, want %d", at, cellWidth)
	}
}

func FuzzScreen(f *testing.F) {
	f.Add(bytePixels + nextUpdate + keyDown)
	f.Add("\x06\x00\x00\x00\xff\xff\xff\xff")
	f.Fuzz(func(t *testing.T, messages string) {
		s := screen{in: strings.NewReader(clientHello + messages), out: io.Discard, pixelSize: 4}
		if s.serve("x") == nil {
			t.Error("it ended without a reason")
		}
	})
}
