package guest

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"eucad/hyper/attach"
	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store/cloud"
)

// attachTime bounds the wait for a node's answer, but not the stream.
const attachTime = 45 * time.Second

const errTooOld attach.Refusal = "the instance's host runs too old an eucad; ask the operator to upgrade it"

// Attach connects to a port of instance id on a node. The stream ends when it is closed, and with ctx.
func Attach(ctx context.Context, node *peer.Client, id, port string) (io.ReadWriteCloser, error) {
	if err := attach.CheckPort(port); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	late := time.AfterFunc(attachTime, func() { cancel(context.DeadlineExceeded) })
	c, err := node.Connect(ctx, plan.AttachPath+id+"/"+port, protocol)
	late.Stop()
	if err != nil {
		cancel(nil)
		return nil, translate(err)
	}
	context.AfterFunc(ctx, func() { c.Close() })
	return &stream{conn: c, cancel: cancel}, nil
}

// Load returns what a node and its guests currently use.
func Load(ctx context.Context, node *peer.Client) (load cloud.NodeLoad, err error) {
	err = translate(node.Call(ctx, http.MethodGet, plan.LoadPath, nil, &load))
	return load, err
}

// translate turns a node's refusal into an error of package attach.
func translate(err error) error {
	switch e, ok := errors.AsType[*peer.Error](err); {
	case !ok:
		return err
	case e.Code == codeRefused:
		return attach.Refusal(e.Message)
	case e.Code == codeNotRunning:
		return attach.ErrNotRunning
	case e.Status == http.StatusNotFound:
		return errTooOld
	}
	return err
}

// A stream is the front end's side of a console.
type stream struct {
	conn     io.ReadWriteCloser
	cancel   context.CancelCauseFunc
	left     int // unread bytes of the current frame
	replaced atomic.Bool
}

func (s *stream) Read(p []byte) (int, error) {
	if s.left == 0 {
		var header [headerSize]byte
		if _, err := io.ReadFull(s.conn, header[:]); err != nil {
			return 0, s.explain(err)
		}
		if s.left = int(binary.BigEndian.Uint16(header[:])); s.left == 0 {
			s.replaced.Store(true)
			s.Close()
			return 0, attach.ErrReplaced
		}
	}
	n, err := s.conn.Read(p[:min(len(p), s.left)])
	s.left -= n
	return n, s.explain(err)
}

func (s *stream) Write(p []byte) (int, error) {
	n, err := s.conn.Write(p)
	return n, s.explain(err)
}

func (s *stream) Close() error {
	s.conn.Close()
	s.cancel(nil)
	return nil
}

// explain returns what the caller should see of an error of the connection.
func (s *stream) explain(err error) error {
	switch {
	case err != nil && s.replaced.Load():
		return attach.ErrReplaced
	case err != nil && err != io.EOF:
		return fmt.Errorf("lost the connection to the instance's host: %w", err)
	}
	return err
}
