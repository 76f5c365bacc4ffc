package agent

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"eucad/hyper/control"
)

// portWait is how long the port may take to appear, because the host announces it after the driver has loaded.
const portWait = time.Minute

// findDevice returns the device whose attribute, a pattern of files in /sys, has the given value.
func findDevice(attribute, value string) (string, error) {
	files, _ := filepath.Glob(attribute) // the patterns are valid
	for _, file := range files {
		if content, _ := os.ReadFile(file); strings.TrimSpace(string(content)) == value {
			return "/dev/" + filepath.Base(filepath.Dir(file)), nil
		}
	}
	return "", fmt.Errorf("find the device %s: %w", value, fs.ErrNotExist)
}

func findDisk(serial string) (string, error) { return findDevice("/sys/block/vd*/serial", serial) }

// A port is the control port. Only root can open it.
type port struct {
	io.Writer
	raw syscall.RawConn
}

func openPort() (p port, err error) {
	var name string
	for start := time.Now(); ; time.Sleep(retryEvery) {
		name, err = findDevice("/sys/class/virtio-ports/*/name", control.PortName)
		if err == nil || time.Since(start) > portWait {
			break
		}
	}
	if err != nil {
		return p, err
	}
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err != nil {
		return p, err
	}
	raw, err := f.SyscallConn()
	return port{f, raw}, err
}

// Read waits for data, although the driver reports the end of the file while no host is connected.
func (p port) Read(b []byte) (n int, err error) {
	waitErr := p.raw.Read(func(fd uintptr) bool {
		n, err = syscall.Read(int(fd), b)
		return n != 0 && err != syscall.EAGAIN
	})
	if waitErr != nil {
		return 0, waitErr
	}
	return max(n, 0), err
}
