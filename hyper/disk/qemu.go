package disk

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"eucad/store/base/crash"
)

// What qemu-img may take for a file that others made.
const (
	qemuMemory = 2 << 30 // address space: QEMU's threads take much and use little
	qemuTime   = 2 * time.Hour
	qemuStderr = 4 << 10
)

// QemuSource names an image for qemu-img: with its format, and without the
// files it may want to have opened too.
func QemuSource(name, format string) string {
	m := map[string]any{"driver": format, "backing": nil, "file": map[string]string{"driver": "file", "filename": name}}
	if format == "vpc" {
		// Else QEMU believes the cylinders, heads and sectors of most tools'
		// images, which leave out the last sectors of the disk.
		m["force_size_calc"] = "current_size"
	}
	b, _ := json.Marshal(m) // of strings
	return "json:" + string(b)
}

// qemuCheck lets QEMU look for what the headers don't show.
func qemuCheck(ctx context.Context, dir, name, format string) error {
	err := qemuImg(ctx, dir, 0, nil, "check", "-q", "--", QemuSource(name, format))
	var exit *exec.ExitError
	if !errors.As(err, &exit) {
		return err
	}
	if code := exit.ExitCode(); code == 3 || code == 63 {
		return nil // see qemu-img(1): space is wasted; the format has no checks
	}
	if _, reason, ok := strings.Cut(err.Error(), "}': "); ok { // Could not open 'json:{…}': reason
		return badf("QEMU cannot open the %s image (%s).", format, strings.TrimSuffix(reason, "."))
	}
	return badf("The %s image is damaged or truncated: see qemu-img check.", format)
}

// qemuConvert makes the qcow2 out of the image in, both in dir. It has at most
// maxBytes.
func qemuConvert(ctx context.Context, dir, in, format, out string, maxBytes int64, percent func(float64)) error {
	err := qemuImg(ctx, dir, maxBytes, percent, "convert", "-p", "-O", "qcow2", "--", QemuSource(in, format), out)
	var exit *exec.ExitError
	if errors.As(err, &exit) && strings.Contains(err.Error(), "while reading") {
		return badf("The %s image is damaged or truncated: QEMU cannot read all of it.", format)
	}
	return err
}

// qemuImg runs qemu-img in dir, within bounds. It fails with ErrBadImage when
// the image asked for more, and with an *exec.ExitError when qemu-img said no.
func qemuImg(ctx context.Context, dir string, maxFile int64, percent func(float64), args ...string) error {
	ctx, cancel := context.WithTimeoutCause(ctx, qemuTime,
		fmt.Errorf("qemu-img %s took longer than %v", args[0], qemuTime))
	defer cancel()
	qemu, err := exec.LookPath("qemu-img")
	if err != nil {
		return err
	}
	// prlimit(1) rather than prlimit(2) on a child that runs already.
	seconds := int64(qemuTime / time.Second)
	cmd := exec.CommandContext(ctx, "prlimit", append([]string{
		"--core=0", fmt.Sprintf("--as=%d", qemuMemory), fmt.Sprintf("--cpu=%d:%d", seconds, seconds+5),
		fmt.Sprintf("--fsize=%d", maxFile), "--", qemu,
	}, args...)...)
	cmd.Env = []string{"LC_ALL=C"} // its messages are read here, and the rest is none of its business
	stderr := beginning{max: qemuStderr}
	cmd.Stderr = &stderr
	if percent != nil {
		cmd.Stdout = progressWriter(percent)
	}
	cmd.WaitDelay = 5 * time.Second
	crash.Before("qemu-img", args[0])
	err = runConfined(cmd, dir)
	crash.After("qemu-img", args[0])
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return qemuError(args[0], err, stderr.String())
}

// errTooMuch is of an image that does not fit in what it may have.
var errTooMuch = badf("The image contains more data than the size limit allows.")

// qemuError tells what was wrong with the image from what is wrong here.
func qemuError(verb string, err error, stderr string) error {
	text, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(stderr), "qemu-img: "), "\n")
	var exit *exec.ExitError
	switch {
	case strings.Contains(stderr, "No space left on device"):
		return fmt.Errorf("qemu-img %s: %w", verb, syscall.ENOSPC)
	case strings.Contains(stderr, "File too large"): // where SIGXFSZ is ignored
		return errTooMuch
	}
	if errors.As(err, &exit) {
		switch exit.Sys().(syscall.WaitStatus).Signal() {
		case syscall.SIGXFSZ:
			return errTooMuch
		case syscall.SIGXCPU, syscall.SIGKILL: // the latter where the former is ignored
			return badf("The image takes more than %v to convert.", qemuTime)
		case syscall.SIGSEGV, syscall.SIGABRT, syscall.SIGTRAP, syscall.SIGBUS:
			return badf("The image makes qemu-img crash or exceed its memory limit.")
		}
	}
	return fmt.Errorf("qemu-img %s: %w: %s", verb, err, text)
}

// progressWriter calls f with the last percentage of what qemu-img -p writes:
// "    (12.34/100%)\r".
type progressWriter func(percent float64)

func (f progressWriter) Write(b []byte) (int, error) {
	if end := bytes.LastIndex(b, []byte("/100%)")); end >= 0 {
		start := bytes.LastIndexByte(b[:end], '(') + 1
		if p, err := strconv.ParseFloat(string(b[start:end]), 64); err == nil {
			f(p)
		}
	}
	return len(b), nil
}

// A beginning keeps the first bytes of what is written to it.
type beginning struct {
	bytes.Buffer
	max int
}

func (k *beginning) Write(b []byte) (int, error) {
	k.Buffer.Write(b[:min(len(b), k.max-k.Len())])
	return len(b), nil
}

// openMade opens the qcow2 that a confined process has made, and returns the size
// that a guest sees of it. It is no better than what a stranger brings: neither it,
// nor a link in its place, leads to another file.
func openMade(path string) (*os.File, int64, error) {
	f, err := os.OpenFile(path, os.O_RDWR|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, 0, err
	}
	fi, err := f.Stat()
	if err == nil && !fi.Mode().IsRegular() {
		err = fmt.Errorf("%s is not a regular file", path)
	}
	var made image
	if err == nil {
		made, err = inspect(f, fi.Size())
	}
	if err == nil && made.format != "qcow2" {
		err = fmt.Errorf("%s is not a qcow2 file", path)
	}
	if err != nil {
		return nil, 0, errors.Join(err, f.Close())
	}
	return f, made.size, nil
}
