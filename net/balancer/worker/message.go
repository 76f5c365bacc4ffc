package worker

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"golang.org/x/sys/unix"

	"eucad/net/balancer"
	"eucad/net/balancer/stats"
	"eucad/store/base/inert"
)

// Messages pass between the supervisor of one release and the worker of another, so fields can only be added.

// A request can be repeated. The empty one is a poll.
type request struct {
	Node          *balancer.Node  `json:",omitempty"` // comes with all its sockets, unless Drain is set
	Health        balancer.Health `json:",omitempty"` // of the targets that are new to the worker
	ReturnSockets bool            `json:",omitempty"`
	Drain         bool            `json:",omitempty"`
	Abort         bool            `json:",omitempty"` // with Drain: reset all connections, and reply with their log lines
	attachments
}

type reply struct {
	Rev      uint64          `json:",omitempty"`
	Err      string          `json:",omitempty"` // why the request's Node was not applied
	Health   balancer.Health `json:",omitzero"`  // nil if it is as last sent on this connection
	Dropped  uint32          `json:",omitempty"` // log lines since the last reply
	Traffic  stats.Traffic   `json:",omitempty"` // since the last reply
	Idle     []string        `json:",omitempty"` // see balancer.Status
	Draining bool            `json:",omitempty"`
	Drained  bool            `json:",omitempty"`
	attachments
}

// attachments follow a message's JSON. Whoever receives descriptors must close them.
type attachments struct {
	lines []byte // of the access log; or a function's event or result
	fds   []int
}

// A header starts a message, and has the sizes of its parts. Each descriptor travels with one byte.
type header struct{ JSON, Lines, FDs uint32 }

const (
	maxRequest = 64 << 20
	maxReply   = 4 << 20  // over 10,000 unhealthy targets
	maxLines   = 16 << 20 // bytes that a worker buffers between polls, and while eucad is away
	maxSockets = 1000
	maxText    = 200
)

func send(conn *net.UnixConn, message any, a attachments) error {
	body, err := json.Marshal(message)
	if err != nil {
		return err
	}
	head, _ := binary.Append(nil, binary.BigEndian, header{uint32(len(body)), uint32(len(a.lines)), uint32(len(a.fds))})
	if _, err := (&net.Buffers{head, body, a.lines}).WriteTo(conn); err != nil {
		return err
	}
	for _, fd := range a.fds {
		if _, _, err := conn.WriteMsgUnix([]byte{0}, unix.UnixRights(fd), nil); err != nil {
			return err
		}
	}
	return nil
}

func receive(conn *net.UnixConn, message any, limit header) (attachments, error) {
	h, err := receiveHeader(conn, limit)
	if err != nil {
		return attachments{}, err
	}
	return h.receive(conn, message)
}

func receiveHeader(conn *net.UnixConn, limit header) (h header, err error) {
	if err := binary.Read(conn, binary.BigEndian, &h); err != nil {
		return h, err
	}
	if h.JSON > limit.JSON || h.Lines > limit.Lines || h.FDs > limit.FDs {
		return h, fmt.Errorf("the message is too large: %+v", h)
	}
	return h, nil
}

// receive reads the rest of the message.
func (h header) receive(conn *net.UnixConn, message any) (attachments, error) {
	body := make([]byte, h.JSON+h.Lines)
	if _, err := io.ReadFull(conn, body); err != nil {
		return attachments{}, err
	}
	if json.Unmarshal(body[:h.JSON], message) != nil {
		return attachments{}, errors.New("the message is invalid") // the decoder's error would quote it
	}
	a := attachments{lines: body[h.JSON:]}
	for range h.FDs {
		fd, err := receiveFD(conn)
		if err != nil {
			closeAll(a.fds)
			return attachments{}, err
		}
		a.fds = append(a.fds, fd)
	}
	return a, nil
}

func receiveFD(conn *net.UnixConn) (int, error) {
	control := make([]byte, unix.CmsgSpace(4))
	_, n, _, _, err := conn.ReadMsgUnix(make([]byte, 1), control)
	if err != nil {
		return 0, err
	}
	var fds []int
	if messages, _ := unix.ParseSocketControlMessage(control[:n]); len(messages) > 0 {
		fds, _ = unix.ParseUnixRights(&messages[0])
	}
	if len(fds) != 1 {
		closeAll(fds)
		return 0, errors.New("the message lacks a socket")
	}
	return fds[0], nil
}

// sanitize leaves only what a worker of n may say: short plain text, results for its own targets, and whole lines.
func (r *reply) sanitize(n *balancer.Node) {
	r.Err = plainText(r.Err)
	r.lines = r.lines[:bytes.LastIndexByte(r.lines, '\n')+1]
	if claimed := r.Health; claimed != nil {
		r.Health = balancer.Health{}
		for g, t := range n.Checked() {
			h := claimed[g.ID][t.ID]
			h.Reason, h.Description, h.Cause = plainText(h.Reason), plainText(h.Description), plainText(h.Cause)
			r.Health.Set(g.ID, t.ID, h)
		}
	}
}

func plainText(s string) string {
	return strings.Clone(inert.Text(strings.ToValidUTF8(s[:min(len(s), maxText)], ""), ""))
}
