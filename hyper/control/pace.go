package control

import (
	"io"
	"time"
)

// A guest may send maxFrames in each paceWindow. The host does some work for each, and answers some, so a limit on
// bytes alone would let tiny frames keep one of its CPUs busy.
const (
	paceWindow = 100 * time.Millisecond
	maxFrames  = 1000

	frameHeader = 9 // bytes, of which the first three are the length of the rest (RFC 9113, section 4.1)
)

// A pacedFrames reader delays an HTTP/2 peer that sends too many frames.
type pacedFrames struct {
	io.Reader
	since  time.Time
	frames int

	header int // how many bytes of the current frame's header have passed
	left   int // of its payload; while the header passes, the length so far
}

func (p *pacedFrames) Read(b []byte) (int, error) {
	for ; p.frames >= maxFrames; p.frames -= maxFrames {
		<-time.After(paceWindow - time.Since(p.since))
		p.since = time.Now()
	}
	n, err := p.Reader.Read(b)
	p.count(b[:n])
	return n, err
}

func (p *pacedFrames) count(b []byte) {
	for len(b) > 0 {
		if p.header < frameHeader {
			if p.header < 3 {
				p.left = p.left<<8 | int(b[0])
			}
			p.header, b = p.header+1, b[1:]
		}
		if p.header == frameHeader {
			n := min(p.left, len(b))
			p.left, b = p.left-n, b[n:]
			if p.left == 0 {
				p.header, p.frames = 0, p.frames+1
			}
		}
	}
}
