package command

import (
	"fmt"
	"io"
	"os"
	"time"

	"github.com/urfave/cli/v3"
	"golang.org/x/term"

	"eucad/api/admin"
	"eucad/store/base/size"
)

// progressEvery is the interval between lines of progress when standard error is a log.
const progressEvery = 10 * time.Second

// A progress shows the steps of a long command on standard error: as bars on a terminal,
// and as occasional lines elsewhere.
type progress struct {
	out  io.Writer
	bars *bars // nil without a terminal
	step string
	last time.Time
}

func newProgress(c *cli.Command) *progress {
	switch {
	case c.Bool("quiet"):
		return &progress{out: io.Discard}
	case term.IsTerminal(int(os.Stderr.Fd())):
		return &progress{out: os.Stderr, bars: &bars{}}
	}
	return &progress{out: os.Stderr}
}

// show reports that done of total bytes of a step are complete. total is 0 if it is unknown.
func (p *progress) show(step string, done, total int64) {
	changed := step != p.step
	p.step = step
	switch {
	case total > 0 && p.bars != nil:
		p.bars.show(admin.Progress{Step: step, Done: done, Total: total})
	case total > 0 && (changed || time.Since(p.last) >= progressEvery):
		p.note("%s: %s of %s", step, byteSize(done), byteSize(total))
	case changed:
		p.note("%s", step)
	}
}

// note prints a line.
func (p *progress) note(format string, args ...any) {
	p.end()
	p.last = time.Now()
	fmt.Fprintf(p.out, format+"\n", args...)
}

// end removes the bar, if there is one.
func (p *progress) end() {
	if p.bars != nil {
		p.bars.end()
	}
}

// byteSize formats a number of bytes for people.
func byteSize(n int64) string { return size.Text(n) }
