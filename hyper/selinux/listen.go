package selinux

import (
	"errors"
	"fmt"
	"net"
	"runtime"
	"strings"
)

const threadAttributes = "/proc/thread-self/attr/"

// Listen creates a Unix socket of the only type of eucad's that guests may connect to. The label of its file
// decides which guest, and is Nobody's at first: on Enterprise Linux, every guest may use the one that it inherits.
func Listen(path string) (*net.UnixListener, error) {
	address := &net.UnixAddr{Name: path, Net: "unix"}
	if !Loaded() {
		return net.ListenUnix("unix", address)
	}
	l, err := listenForGuests(address)
	if err != nil {
		return nil, err
	}
	if _, err := Apply(Label{path, Image, Nobody}); err != nil && Enforcing() {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

func listenForGuests(address *net.UnixAddr) (*net.UnixListener, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	user, _, _ := strings.Cut(read(threadAttributes+"current"), ":")
	if err := write(threadAttributes+"sockcreate", user+":object_r:eucad_socket_t:s0"); err != nil {
		return nil, fmt.Errorf("set the SELinux label of %s: %w", address.Name, err)
	}
	defer func() {
		if write(threadAttributes+"sockcreate", "\n") != nil {
			runtime.LockOSThread() // once more, so that no other goroutine gets this thread and its label
		}
	}()
	return net.ListenUnix("unix", address)
}
