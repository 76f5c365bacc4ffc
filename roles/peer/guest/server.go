package guest

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	"eucad/hyper/attach"
	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/roles/plan/measure"
	"eucad/store/cloud"
)

const (
	lingerTime = time.Minute      // for a replaced client to read that it was replaced
	writeTime  = 10 * time.Second // for a guest to accept one write
	maxWrite   = 1 << 10          // bytes; few enough for a slow serial port to accept them in that time
)

// A Node has guests; see node.Agent.
type Node interface {
	Attach(ctx context.Context, id, port string) (io.ReadWriteCloser, error)
	PushKey(id string, key cloud.ManagedKey) error
	Freeze(ctx context.Context, req plan.Freeze) plan.FreezeResult
	InstanceStore(req plan.InstanceStoreRequest) (plan.InstanceStore, error)
	Load() cloud.NodeLoad
	Minute(start time.Time) measure.Report
}

// Handle serves the guests of n, a node of zone. It answers the front end, and the head of that zone, which
// relays to nodes for nobody else.
func Handle(mux *http.ServeMux, n Node, zone string) {
	handle := func(pattern string, serve func(http.ResponseWriter, *http.Request, Node) error) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			id := peer.Caller(r.Context())
			if id.Role != peer.FrontEnd && (id.Role != peer.Cluster || id.Zone != zone) {
				peer.ServeError(w, r, peer.Errorf(http.StatusForbidden, peer.WrongRole, "%s may not access guests", id))
			} else if err := serve(w, r, n); err != nil {
				peer.ServeError(w, r, err)
			}
		})
	}
	handle("GET "+plan.AttachPath+"{id}/{port}", serveAttach)
	handle("POST "+plan.SSHKeyPath+"{id}", servePushKey)
	handle("GET "+plan.LoadPath, serveLoad)
	handle("POST "+plan.FreezePath, serveFreeze)
	handle("POST "+plan.InstanceStorePath, serveInstanceStore)
	handle("POST "+plan.MinutesPath, serveMinute)
}

func serveLoad(w http.ResponseWriter, _ *http.Request, n Node) error {
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(n.Load())
	return nil
}

// refusal encodes the errors of package attach, which translate decodes.
func refusal(err error) error {
	if why, ok := errors.AsType[attach.Refusal](err); ok {
		return peer.Errorf(http.StatusConflict, codeRefused, "%s", why)
	}
	if errors.Is(err, attach.ErrNotRunning) {
		return peer.Errorf(http.StatusConflict, codeNotRunning, "%s", err)
	}
	return err
}

func serveAttach(w http.ResponseWriter, r *http.Request, n Node) error {
	port, err := n.Attach(r.Context(), r.PathValue("id"), r.PathValue("port"))
	if err != nil {
		return refusal(err)
	}
	defer port.Close()
	c, err := peer.Upgrade(w, r, protocol)
	if err != nil {
		return err
	}
	defer context.AfterFunc(r.Context(), func() { c.Close() })()
	input := copyInput
	if r.PathValue("port") == attach.Control { // its protocol notices a guest that is stuck
		input = func(port io.WriteCloser, client io.Reader) { io.Copy(port, client) }
	}
	bridge(c, port, input)
	return nil
}

// bridge joins a client to a port until either ends, and closes both.
func bridge(c net.Conn, port io.ReadWriteCloser, input func(port io.WriteCloser, client io.Reader)) {
	clientGone := make(chan struct{})
	go func() {
		defer close(clientGone)
		input(port, c)
		io.Copy(io.Discard, c) // closing with unread input would reset the connection, and lose the last frame
		c.Close()
		port.Close()
	}()
	if err := writeFrames(c, port); errors.Is(err, attach.ErrReplaced) {
		c.SetDeadline(time.Now().Add(lingerTime))
		c.Write(make([]byte, headerSize))
		<-clientGone
	}
	c.Close()
	port.Close()
	<-clientGone
}

// copyInput copies from client to port until either fails. It closes a port that stops accepting input: a blocked
// write hides that the client has left, and the input queued behind it would reach the guest at any later time.
func copyInput(port io.WriteCloser, client io.Reader) {
	for b := make([]byte, maxWrite); ; {
		n, err := client.Read(b)
		if n > 0 {
			stuck := time.AfterFunc(writeTime, func() { port.Close() })
			_, err := port.Write(b[:n])
			stuck.Stop()
			if err != nil {
				return
			}
		}
		if err != nil {
			return
		}
	}
}

// writeFrames sends each read of r at once, in one write, until either fails.
func writeFrames(w io.Writer, r io.Reader) error {
	frame := make([]byte, headerSize+maxFrame)
	for {
		n, err := r.Read(frame[headerSize:])
		if n > 0 {
			binary.BigEndian.PutUint16(frame, uint16(n))
			if _, err := w.Write(frame[:headerSize+n]); err != nil {
				return err
			}
		}
		if err != nil {
			return err
		}
	}
}
