package selinux

import (
	"fmt"
	"net"
	"runtime"
	"strings"
)

const threadAttributes = "/proc/thread-self/attr/"

// Listen creates a Unix socket of the only type of eucad's that guests may connect to. The label of its file
// decides which guest.
func Listen(path string) (*net.UnixListener, error) {
	address := &net.UnixAddr{Name: path, Net: "unix"}
	if !Loaded() {
		return net.ListenUnix("unix", address)
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	user, _, _ := strings.Cut(read(threadAttributes+"current"), ":")
	if err := write(threadAttributes+"sockcreate", user+":object_r:eucad_socket_t:s0"); err != nil {
		return nil, fmt.Errorf("set the SELinux label of %s: %w", path, err)
	}
	defer func() {
		if write(threadAttributes+"sockcreate", "\n") != nil {
			runtime.LockOSThread() // once more, so that no other goroutine gets this thread and its label
		}
	}()
	return net.ListenUnix("unix", address)
}
