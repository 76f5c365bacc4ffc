package model

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"time"
)

// Numbers of the NBD protocol (doc/proto.md of the NBD project).
const (
	nbdFlags        = 1 | 2 // fixed newstyle, no zeroes
	nbdOptionMagic  = 0x49484156454f5054
	nbdOptionGo     = 7
	nbdReplyAck     = 1
	nbdReplyInfo    = 3
	nbdRequestMagic = 0x25609513

	nbdRead, nbdWrite, nbdFlush, nbdWriteZeroes = 0, 1, 3, 6
)

// A guestDisk is a connection to a volume, as a guest's hypervisor has one.
type guestDisk struct {
	net.Conn
	size int64
}

// openDisk connects to the socket that the node keeps for an attached volume.
func (c *cloud) openDisk(volume, instance string) (*guestDisk, error) {
	// The whole path is too long for a socket.
	dir, err := os.Open(cmp.Or(c.guestRun, c.path("run")) + "/libvirt/eucad")
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	conn, err := net.Dial("unix", fmt.Sprintf("/proc/self/fd/%d/%s.tunnelmigrate.dest.%s", dir.Fd(), volume, instance))
	if err != nil {
		return nil, err
	}
	conn.SetDeadline(time.Now().Add(waitMax))
	g := &guestDisk{Conn: conn}
	if err := g.negotiate(volume); err != nil {
		conn.Close()
		return nil, err
	}
	return g, nil
}

func (g *guestDisk) negotiate(name string) error {
	if _, err := io.ReadFull(g, make([]byte, 18)); err != nil {
		return err
	}
	option, _ := binary.Append(nil, binary.BigEndian, struct {
		Flags                   uint32
		Magic                   uint64
		Option, Length, NameLen uint32
	}{nbdFlags, nbdOptionMagic, nbdOptionGo, uint32(len(name) + 6), uint32(len(name))})
	if _, err := g.Write(append(option, name+"\x00\x00"...)); err != nil {
		return err
	}
	for {
		var reply struct {
			Magic                uint64
			Option, Type, Length uint32
		}
		if err := binary.Read(g, binary.BigEndian, &reply); err != nil {
			return err
		}
		data := make([]byte, reply.Length)
		switch _, err := io.ReadFull(g, data); {
		case err != nil || reply.Type == nbdReplyAck:
			return err
		case reply.Type != nbdReplyInfo:
			return fmt.Errorf("the volume server refuses: %x %q", reply.Type, data)
		case binary.BigEndian.Uint16(data) == 0: // about the export
			g.size = int64(binary.BigEndian.Uint64(data[2:]))
		}
	}
}

// do runs a command on the range that data has the length of. A read fills data.
func (g *guestDisk) do(command uint16, offset int64, data []byte) error {
	request, _ := binary.Append(nil, binary.BigEndian, struct {
		Magic          uint32
		Flags, Command uint16
		Cookie         uint64
		Offset         int64
		Length         uint32
	}{nbdRequestMagic, 0, command, 0, offset, uint32(len(data))})
	if command == nbdWrite {
		request = append(request, data...)
	}
	if _, err := g.Write(request); err != nil {
		return err
	}
	var reply struct {
		Magic, Errno uint32
		Cookie       uint64
	}
	err := binary.Read(g, binary.BigEndian, &reply)
	if err == nil && reply.Errno != 0 {
		return syscall.Errno(reply.Errno)
	}
	if err == nil && command == nbdRead {
		_, err = io.ReadFull(g, data)
	}
	return err
}

// withDisk calls f with a connection to a volume. Like a hypervisor, it reconnects and repeats f
// if the connection breaks.
func (c *cloud) withDisk(volume, instance string, f func(*guestDisk) error) {
	c.t.Helper()
	c.await(volume+" is served", func() error {
		g, err := c.openDisk(volume, instance)
		if err != nil {
			return err
		}
		defer g.Close()
		err = f(g)
		if errno, fromServer := err.(syscall.Errno); fromServer {
			c.t.Fatalf("volume %s: %v", volume, errno)
		}
		return err
	})
}

// writeVolume writes and flushes data, with nbdWrite or nbdWriteZeroes.
func (c *cloud) writeVolume(volume, instance string, command uint16, offset int64, data []byte) {
	c.t.Helper()
	c.withDisk(volume, instance, func(g *guestDisk) error {
		if err := g.do(command, offset, data); err != nil {
			return err
		}
		return g.do(nbdFlush, 0, nil)
	})
}

// wantVolume fails the test unless an attached volume has this size, and these hot blocks.
func (c *cloud) wantVolume(volume, instance string, want disk) {
	c.t.Helper()
	var got disk
	c.withDisk(volume, instance, func(g *guestDisk) error {
		got = disk{g.size >> 30, map[int64][]byte{}}
		for _, n := range got.hotBlocks() {
			got.blocks[n] = make([]byte, blockSize)
			if err := g.do(nbdRead, n*blockSize, got.blocks[n]); err != nil {
				return err
			}
		}
		return nil
	})
	if err := got.compare(want); err != nil {
		c.t.Fatalf("volume %s: %v", volume, err)
	}
}
