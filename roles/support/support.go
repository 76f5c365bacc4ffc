// Package support collects the support bundle of eucad report.
//
// Each host collects its own parts, from a fixed list of sources that reads neither the store nor guests' files. A
// caller chooses nothing but the host. Settings pass an allow list (settings.go), and all text passes a Scrubber
// before it leaves Collect. A running eucad serves its parts on a socket of their own, which works while it waits for
// a database or for its turn to join. The front end relays them to the command, which writes a Bundle.
package support

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"
)

const (
	maxPart    = 2 << 20 // bytes
	sourceTime = 25 * time.Second

	// HostTime bounds the wait for a host, whose sources run in parallel.
	HostTime = sourceTime + 10*time.Second
)

// A Source produces one file of a report.
type Source struct {
	Name  string
	Write func(context.Context, io.Writer) error

	profile bool // binary, and made only of counts and the program's own symbols
}

// A Part is the result of a Source. It has both Data and a Problem if the source failed halfway.
type Part struct {
	Name      string `json:"name"`
	Data      []byte `json:"data,omitempty"`
	Problem   string `json:"problem,omitempty"`
	Truncated bool   `json:"truncated,omitempty"` // Data is only the end
}

// Collect runs the sources, and removes secrets from their output and their errors.
func Collect(ctx context.Context, scrub *Scrubber, sources ...Source) []Part {
	ctx, cancel := context.WithTimeoutCause(ctx, sourceTime, fmt.Errorf("it took longer than %s", sourceTime))
	defer cancel()
	parts := make([]Part, len(sources))
	var running sync.WaitGroup
	for n, s := range sources {
		running.Go(func() { parts[n] = s.collect(ctx, scrub) })
	}
	running.Wait()
	return parts
}

func (s Source) collect(ctx context.Context, scrub *Scrubber) Part {
	out, done := &tail{limit: maxPart}, make(chan error, 1)
	go func() { done <- s.Write(ctx, out) }() // abandoned if it hangs in the kernel, as on a dead file server
	var err error
	select {
	case err = <-done:
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	p := Part{Name: s.Name}
	switch data, truncated := out.lines(); {
	case !s.profile:
		p.Data, p.Truncated = []byte(scrub.Text(string(data))), truncated
	case truncated:
		err = errors.New("the profile is too large")
	case err == nil:
		p.Data = data
	}
	if err != nil {
		p.Problem = scrub.Text(err.Error())
	}
	return p
}
