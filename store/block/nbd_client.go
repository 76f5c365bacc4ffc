package block

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"syscall"
)

// A client speaks NBD as QEMU does.
type client struct {
	conn net.Conn
	size int64
	next uint64

	spoiled bool // a part of a reply is unread
}

// connect agrees with a server on the volume name.
func connect(c net.Conn, name string) (*client, error) {
	var hello [18]byte
	if _, err := io.ReadFull(c, hello[:]); err != nil {
		return nil, err
	}
	b := binary.BigEndian.AppendUint32(nil, flagFixedNewstyle|flagNoZeroes)
	b = binary.BigEndian.AppendUint64(b, optionMagic)
	b = binary.BigEndian.AppendUint32(b, optGo)
	b = binary.BigEndian.AppendUint32(b, uint32(6+len(name)))
	b = binary.BigEndian.AppendUint32(b, uint32(len(name)))
	b = append(append(b, name...), 0, 0)
	if _, err := c.Write(b); err != nil {
		return nil, err
	}
	n := &client{conn: c}
	for {
		var head [20]byte
		if _, err := io.ReadFull(c, head[:]); err != nil {
			return nil, err
		}
		data := make([]byte, binary.BigEndian.Uint32(head[16:]))
		if _, err := io.ReadFull(c, data); err != nil {
			return nil, err
		}
		switch kind := binary.BigEndian.Uint32(head[12:]); {
		case kind == repAck:
			return n, nil
		case kind == repInfo && binary.BigEndian.Uint16(data) == infoExport:
			n.size = int64(binary.BigEndian.Uint64(data[2:]))
		case kind&(1<<31) != 0:
			return nil, fmt.Errorf("the NBD server refused the request: reply type %x", kind)
		}
	}
}

// send sends a request, whose answer receive returns.
func (c *client) send(kind, flags uint16, off int64, n int, data []byte) error {
	c.next++
	b := binary.BigEndian.AppendUint32(make([]byte, 0, requestLength), requestMagic)
	b = binary.BigEndian.AppendUint16(b, flags)
	b = binary.BigEndian.AppendUint16(b, kind)
	b = binary.BigEndian.AppendUint64(b, c.next)
	b = binary.BigEndian.AppendUint64(b, uint64(off))
	b = binary.BigEndian.AppendUint32(b, uint32(n))
	all := net.Buffers{b}
	if len(data) > 0 {
		all = append(all, data)
	}
	_, err := all.WriteTo(c.conn)
	return err
}

// receive reads an answer, with data for the request that wants some. A syscall.Errno is
// the server's.
func (c *client) receive(data []byte) error {
	var head [replyLength]byte
	if _, err := io.ReadFull(c.conn, head[:]); err != nil {
		return err
	}
	if errno := binary.BigEndian.Uint32(head[4:]); errno != 0 {
		return syscall.Errno(errno)
	}
	_, err := io.ReadFull(c.conn, data)
	return err
}

func (c *client) do(kind, flags uint16, off int64, n int, data []byte) error {
	if err := c.send(kind, flags, off, n, data); err != nil {
		return err
	}
	return c.receive(nil)
}

func (c *client) read(b []byte, off int64) error {
	if err := c.send(cmdRead, 0, off, len(b), nil); err != nil {
		return err
	}
	return c.receive(b)
}

func (c *client) write(b []byte, off int64) error { return c.do(cmdWrite, 0, off, len(b), b) }
func (c *client) flush() error                    { return c.do(cmdFlush, 0, 0, 0, nil) }

// zero has n bytes be zeros, and gives their space back if that is to be a hole.
func (c *client) zero(off int64, n int, hole bool) error {
	flags := uint16(0)
	if !hole {
		flags = cmdFlagNoHole
	}
	return c.do(cmdWriteZeroes, flags, off, n, nil)
}
