package attach

import (
	"io"
	"time"
)

// A guest may send paceBytes on its control port in each paceWindow: 40 MiB a second. Each read counts as at least
// minRead, so that small writes cannot cost the front end more than large ones.
const (
	paceWindow = 100 * time.Millisecond
	paceBytes  = 4 << 20
	minRead    = 2 << 10
)

// A paced reader delays a guest that sends too much.
type paced struct {
	io.Reader
	since time.Time
	bytes int
}

func (p *paced) Read(b []byte) (int, error) {
	if p.bytes >= paceBytes {
		<-time.After(paceWindow - time.Since(p.since))
		p.since, p.bytes = time.Now(), 0
	}
	n, err := p.Reader.Read(b)
	p.bytes += max(n, minRead)
	return n, err
}
