// Package sockbuf sizes the buffers of sockets that carry disk traffic.
package sockbuf

import (
	"net"

	"eucad/store/base/platform"
)

// Grow lets c queue n bytes for its peer, if it is a Unix socket. A failure only makes large writes slower.
//
// SetWriteBuffer alone is capped by net.core.wmem_max, which is 208 KiB on Debian 12. CAP_NET_ADMIN may exceed that.
func Grow(c net.Conn, n int) {
	u, ok := c.(*net.UnixConn)
	if !ok {
		return
	}
	_ = u.SetWriteBuffer(n)
	if raw, err := u.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { platform.HintSendBuffer(int(fd), n) })
	}
}
