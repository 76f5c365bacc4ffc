package connect

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"eucad/hyper/attach"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
)

const (
	// maxStreams bounds the open streams of one account, by SSH and browser together.
	maxStreams = 20

	// recheckEvery is how long a stream can outlive its permission.
	recheckEvery = time.Second
)

var (
	errStopping   = cloud.Faultf("SerialConsoleSessionUnavailableException", "The front end is restarting.")
	errGuestEnded = cloud.Faultf("EC2InstanceUnavailableException", "The instance has stopped, restarted or moved.")
	errClientLeft = errors.New("the client has disconnected")
)

// A Client is the user's end of a stream.
type Client interface {
	io.ReadWriter

	// Describe returns the client's IP address and the name of its program, for the audit trail.
	Describe() (source, agent string)

	// Ready is called once the guest is attached, before any Read or Write.
	Ready() error

	// Check is called periodically. An error ends the stream.
	Check(ctx context.Context) error

	// End tells the user why the stream has ended or could not start, and closes the connection within seconds,
	// whatever the client does. That ends a pending Ready, Read or Write. See Explain.
	End(reason error)
}

// A stream is an open connection to a guest, or one that is being opened.
type stream struct {
	instance, port string
	end            context.CancelCauseFunc
}

// Relay copies bytes between c and a port of g's instance, until either side ends or g's caller loses its
// permission. It always calls c.End.
func (s *Server) Relay(ctx context.Context, g *Grant, port string, c Client) {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	release, err := s.reserve(g, &stream{g.instance, port, end})
	if err != nil {
		c.End(err)
		return
	}
	defer release()
	guest, err := s.attach(ctx, g, port)
	if err != nil {
		c.End(err)
		return
	}
	s.audit("StartSerialConsoleSession", g, port, c, nil)

	var copies sync.WaitGroup
	copies.Go(func() { // a client can block Ready as it can any write
		if c.Ready() != nil {
			end(errClientLeft)
			return
		}
		copies.Go(func() { end(pump(guest, c, errClientLeft, errGuestEnded)) })
		end(pump(c, guest, errGuestEnded, errClientLeft))
	})
	end(s.watch(ctx, g, c))
	reason := context.Cause(ctx)
	guest.Close()
	s.audit("EndSerialConsoleSession", g, port, c, reason)
	c.End(reason)
	copies.Wait()
}

// reserve counts st against the account's limit until release is called.
func (s *Server) reserve(g *Grant, st *stream) (release func(), err error) {
	account := g.call.AccountID
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		return nil, errStopping
	}
	if err := checkStreams(s.streams[account], st.instance, st.port); err != nil {
		return nil, err
	}
	s.streams[account] = append(s.streams[account], st)
	s.relays.Add(1)
	return func() {
		defer s.relays.Done()
		s.mu.Lock()
		defer s.mu.Unlock()
		s.streams[account] = slices.DeleteFunc(s.streams[account], func(o *stream) bool { return o == st })
		if len(s.streams[account]) == 0 {
			delete(s.streams, account)
		}
	}, nil
}

// checkLimit refuses a key that could not open a stream now.
func (s *Server) checkLimit(g *Grant) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return checkStreams(s.streams[g.call.AccountID], g.instance, attach.Serial)
}

// checkStreams returns a Fault if an account's open streams have reached its limit. At the limit, one more may
// take over a serial port, because that ends the stream which has it.
func checkStreams(open []*stream, instance, port string) error {
	limit := maxStreams
	if port == attach.Serial &&
		slices.ContainsFunc(open, func(o *stream) bool { return o.instance == instance && o.port == port }) {
		limit++
	}
	if len(open) >= limit {
		return cloud.Faultf("SerialConsoleSessionLimitExceededException",
			"The account has %d open serial consoles and screens, which is the limit. Close one.", maxStreams)
	}
	return nil
}

// attach connects to the guest, if g is still valid.
func (s *Server) attach(ctx context.Context, g *Grant, port string) (io.ReadWriteCloser, error) {
	if err := s.recheck(ctx, g); err != nil {
		return nil, err
	}
	var i cloud.Instance
	err := s.opt.DB.Read(ctx, func(rx store.Rx) (err error) {
		i, err = g.running(ctx, rx)
		return err
	})
	if err != nil {
		return nil, err
	}
	guest, err := s.opt.Attach(ctx, i, port)
	if err != nil {
		slog.Debug("cannot attach to the instance", "instance", i.ID, "port", port, "err", err)
	}
	return guest, err
}

// watch returns why the stream must end, or nil when ctx has ended.
func (s *Server) watch(ctx context.Context, g *Grant, c Client) error {
	tick := time.NewTicker(recheckEvery)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if err := cmp.Or(c.Check(ctx), s.recheck(ctx, g)); err != nil {
			return err
		}
	}
}

// pump copies until reading or writing fails. It returns srcEnded or dstEnded, unless the error is permanent.
func pump(dst io.Writer, src io.Reader, srcEnded, dstEnded error) error {
	buf := make([]byte, 32<<10)
	for {
		n, err := src.Read(buf)
		ended := srcEnded
		if n > 0 {
			if _, writeErr := dst.Write(buf[:n]); writeErr != nil {
				err, ended = writeErr, dstEnded
			}
		}
		if attach.Permanent(err) {
			return err
		}
		if err != nil {
			return ended
		}
	}
}

// Explain returns a sentence for the user about the reason given to Client.End. It hides internal errors,
// which may name hosts.
func Explain(reason error) string {
	if f, ok := errors.AsType[*cloud.Fault](reason); ok {
		return f.Msg
	}
	if r, ok := errors.AsType[attach.Refusal](reason); ok && r != "" {
		return strings.ToUpper(string(r[:1])) + string(r[1:]) + "."
	}
	if errors.Is(reason, errClientLeft) || errors.Is(reason, context.Canceled) {
		return "The connection was closed."
	}
	return "The instance cannot be reached at the moment."
}

// audit records the start or the end of a stream. The event has the request ID of the call that pushed the key.
func (s *Server) audit(name string, g *Grant, port string, c Client, reason error) {
	e := audit.New(g.call, s.opt.DB.Now())
	source, agent := c.Describe()
	e.Name, e.Type, e.ID = name, "AwsServiceEvent", newEventID()
	e.From, e.Agent = source, cloud.Clip(agent)
	e.Parameters = map[string]string{"InstanceId": g.instance, "Port": port}
	if reason != nil {
		e.Parameters["Reason"] = cloud.Clip(Explain(reason))
	}
	s.opt.Trail.Add(e)
}

// newEventID returns a random UUID.
func newEventID() string {
	var b [16]byte
	rand.Read(b[:])
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
