package sim

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"eucad/hyper/attach"
)

// The size of VGA's text mode and of one character, in pixels.
const (
	screenWidth, screenHeight = 720, 400
	cellWidth, cellHeight     = 9, 16
)

// The messages of an RFB client (RFC 6143, section 7.5).
const (
	setPixelFormat = 0
	setEncodings   = 2
	updateRequest  = 3
	keyEvent       = 4
	pointerEvent   = 5
	cutText        = 6
)

// messageSizes are the bytes of each message after its type, without the lists of setEncodings and cutText.
var messageSizes = map[byte]int{
	setPixelFormat: 19, setEncodings: 3, updateRequest: 9, keyEvent: 7, pointerEvent: 5, cutText: 7,
}

// A screen is a minimal RFB 3.8 server. It shows a white cursor on black, which each key moves on. Those two
// colors have the same bytes in every true-color format.
type screen struct {
	in  io.Reader
	out io.Writer

	pixelSize int  // in bytes
	cursor    int  // keys pressed
	requested bool // the client waits for an update
	changed   bool // since the last update
}

// openScreen returns a connection to a new screen, which ends when the connection is closed.
func openScreen(name string) io.ReadWriteCloser {
	in := attach.NewBuffer()
	r, out := io.Pipe()
	go func() {
		s := screen{in: in, out: out, pixelSize: 4, changed: true}
		out.CloseWithError(s.serve(name))
		in.Close()
	}()
	return screenConn{r, in}
}

type screenConn struct {
	*io.PipeReader
	in *attach.Buffer
}

func (c screenConn) Write(p []byte) (int, error) { return c.in.Write(p) }
func (c screenConn) Close() error                { return errors.Join(c.in.Close(), c.PipeReader.Close()) }

// serve talks to the client until it fails or leaves.
func (s *screen) serve(name string) error {
	err := s.handshake(name)
	for err == nil {
		if err = s.readMessage(); err == nil && s.requested && s.changed {
			s.requested, s.changed = false, false
			_, err = s.out.Write(s.update())
		}
	}
	return err
}

func (s *screen) handshake(name string) error {
	const pixelFormat = "\x20\x18\x00\x01\x00\xff\x00\xff\x00\xff\x10\x08\x00\x00\x00\x00" // 32 bits, as in QEMU
	serverInit := appendShorts(nil, screenWidth, screenHeight)
	serverInit = append(binary.BigEndian.AppendUint32(append(serverInit, pixelFormat...), uint32(len(name))), name...)
	for _, step := range []struct {
		send   string
		answer int64 // its size
	}{
		{"RFB 003.008\n", 12},
		{"\x01\x01", 1},         // the one security type: none
		{"\x00\x00\x00\x00", 1}, // which succeeds
		{string(serverInit), 0},
	} {
		if _, err := io.WriteString(s.out, step.send); err != nil {
			return err
		}
		if err := s.skip(step.answer); err != nil {
			return err
		}
	}
	return nil
}

func (s *screen) readMessage() error {
	var kind [1]byte
	if _, err := io.ReadFull(s.in, kind[:]); err != nil {
		return err
	}
	body := make([]byte, messageSizes[kind[0]])
	if _, err := io.ReadFull(s.in, body); err != nil {
		return err
	}
	switch kind[0] {
	case setPixelFormat:
		bits := body[3]
		if bits != 8 && bits != 16 && bits != 32 {
			return fmt.Errorf("RFB has no pixels of %d bits", bits)
		}
		s.pixelSize, s.changed = int(bits/8), true
	case setEncodings:
		return s.skip(4 * int64(binary.BigEndian.Uint16(body[1:])))
	case updateRequest:
		incremental := body[0] != 0
		s.requested, s.changed = true, s.changed || !incremental
	case keyEvent:
		if down := body[0] != 0; down {
			s.cursor, s.changed = s.cursor+1, true
		}
	case pointerEvent:
	case cutText:
		return s.skip(int64(binary.BigEndian.Uint32(body[3:])))
	default:
		return fmt.Errorf("unknown RFB message %d", kind[0])
	}
	return nil
}

func (s *screen) skip(n int64) error {
	_, err := io.CopyN(io.Discard, s.in, n)
	return err
}

// update returns a FramebufferUpdate with the whole screen as one raw rectangle.
func (s *screen) update() []byte {
	const columns, rows = screenWidth / cellWidth, screenHeight / cellHeight
	left, top := s.cursor%columns*cellWidth, s.cursor/columns%rows*cellHeight
	pixels := make([]byte, screenWidth*screenHeight*s.pixelSize)
	for y := top; y < top+cellHeight; y++ {
		copy(pixels[(y*screenWidth+left)*s.pixelSize:], bytes.Repeat([]byte{0xff}, cellWidth*s.pixelSize))
	}
	header := appendShorts(nil, 0, 1)                                    // the type, and the number of rectangles
	header = appendShorts(header, 0, 0, screenWidth, screenHeight, 0, 0) // its place, size and encoding
	return append(header, pixels...)
}

func appendShorts(b []byte, values ...uint16) []byte {
	for _, v := range values {
		b = binary.BigEndian.AppendUint16(b, v)
	}
	return b
}
