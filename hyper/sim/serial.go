package sim

import (
	"context"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"eucad/hyper"
	"eucad/hyper/attach"
)

const (
	maxCommand    = 4096     // bytes of a line, as in Linux's terminals
	maxTranscript = 32 << 10 // leaves space for the boot log in the 64 KiB of Console
)

// Attach connects to a made-up shell or screen; see hyper.Driver.
func (d *Driver) Attach(ctx context.Context, id, port string) (io.ReadWriteCloser, error) {
	if err := attach.CheckPort(port); err != nil {
		return nil, err
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if m := d.machines[id]; m == nil || m.State != hyper.Running {
		return nil, fmt.Errorf("machine %s: %w", id, attach.ErrNotRunning)
	}
	if port == attach.Control {
		return nil, attach.Refusal("a simulated guest has no control port")
	}
	if port == attach.Screen {
		return d.streams.Add(ctx, id, port, openScreen(id)), nil
	}
	s := &shell{Buffer: attach.NewBuffer(), d: d, id: id}
	s.print("\r\n" + s.prompt())
	return d.streams.Add(ctx, id, port, s), nil
}

// A shell is the serial port of a simulated machine. It echoes, and knows the commands echo and hostname.
type shell struct {
	*attach.Buffer // its output

	d       *Driver // whose mutex guards the rest
	id      string
	line    []byte
	afterCR bool
}

func (s *shell) prompt() string { return "root@" + s.id + ":~# " }

// Write takes keystrokes.
func (s *shell) Write(keys []byte) (int, error) {
	s.d.mu.Lock()
	defer s.d.mu.Unlock()
	var out strings.Builder
	for _, key := range keys {
		out.WriteString(s.press(key))
	}
	if err := s.print(out.String()); err != nil {
		return 0, err
	}
	return len(keys), nil
}

// press returns what a key makes the shell print.
func (s *shell) press(key byte) string {
	const interrupt, backspace, del = 0x03, 0x08, 0x7f
	afterCR := s.afterCR
	s.afterCR = key == '\r'
	switch {
	case key == '\r', key == '\n' && !afterCR:
		words := strings.Fields(string(s.line))
		s.line = nil
		return "\r\n" + s.run(words) + s.prompt()
	case key == interrupt:
		s.line = nil
		return "^C\r\n" + s.prompt()
	case (key == backspace || key == del) && len(s.line) > 0:
		_, size := utf8.DecodeLastRune(s.line)
		s.line = s.line[:len(s.line)-size]
		return "\b \b"
	case key >= ' ' && key != del && len(s.line) < maxCommand:
		s.line = append(s.line, key)
		return string([]byte{key})
	}
	return ""
}

// run returns the output of a command.
func (s *shell) run(words []string) string {
	switch {
	case len(words) == 0:
		return ""
	case words[0] == "echo":
		return strings.Join(words[1:], " ") + "\r\n"
	case words[0] == "hostname":
		return s.id + "\r\n"
	}
	return words[0] + ": not found; a simulated instance has only echo and hostname\r\n"
}

// print sends text to the stream and keeps it for Console. The driver's mutex is held.
func (s *shell) print(text string) error {
	if _, err := s.Buffer.Write([]byte(text)); err != nil {
		return err
	}
	all := append(s.d.transcripts[s.id], text...)
	s.d.transcripts[s.id] = all[max(0, len(all)-maxTranscript):]
	return nil
}
