// Package connect serves EC2 Instance Connect, and relays every stream between a user and a
// guest's serial port or screen.
//
// SendSerialConsoleSSHPublicKey authorizes its caller and keeps a Grant under the public key. The SSH server gives
// that Grant to whoever proves the key, and the web console redeems it with a key of its own. Relay then limits,
// audits and revokes both kinds of stream in the same way.
//
// SendSSHPublicKey instead signs a key and pushes it to the instance's metadata, where the guest's own sshd finds it.
package connect

import (
	"context"
	"io"
	"sync"

	"eucad/api/authz"
	"eucad/api/connect/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
	"eucad/store/cloud/authority"
)

const (
	serviceName = "ec2-instance-connect"

	// Action is the IAM action that every stream needs on its instance.
	Action = serviceName + ":SendSerialConsoleSSHPublicKey"
)

// Error codes that the web console acts on.
const (
	AccessDisabled = "SerialConsoleAccessDisabledException"
	StateInvalid   = "EC2InstanceStateInvalidException"
	Throttled      = "ThrottlingException"
)

// Options are what a Server needs. All are required.
type Options struct {
	DB     *store.DB
	Region string
	Trail  *audit.Trail

	// Attach connects to a port of a running instance; see package attach.
	Attach func(ctx context.Context, i cloud.Instance, port string) (io.ReadWriteCloser, error)

	// PushKey adds a key to a running instance's metadata.
	PushKey func(ctx context.Context, i cloud.Instance, key cloud.ManagedKey) error

	// GuestCA returns the CA that certifies the signer of such keys.
	GuestCA func(ctx context.Context) (authority.State, error)

	// Identify returns the current policies of an earlier call's signer, or a Fault if its credentials
	// no longer work.
	Identify func(ctx context.Context, call cloud.Call) (*authz.Identity, error)
}

// A Server holds the pushed keys and the open streams. It is safe for concurrent use.
type Server struct {
	opt  Options
	keys keys

	mu      sync.Mutex
	streams map[string][]*stream // by account
	stopped bool
	relays  sync.WaitGroup
}

// NewServer returns a Server without keys or streams.
func NewServer(opt Options) *Server { return &Server{opt: opt, streams: map[string][]*stream{}} }

// New returns EC2 Instance Connect.
func New(s *Server) service.Service {
	actions := service.Table[*Server]{
		"SendSSHPublicKey":              service.Handle((*Server).sendSSHKey),
		"SendSerialConsoleSSHPublicKey": service.Handle((*Server).sendKey),
	}
	return service.Service{Model: wire.Model, Title: "EC2 Instance Connect", Actions: service.Bind(s, actions),
		Codes: service.Codes{Invalid: "InvalidArgsException"},
		Permissions: authz.Declarations{
			"SendSSHPublicKey":              authz.Declare(s.authorizeSendSSHKey),
			"SendSerialConsoleSSHPublicKey": authz.Declare(s.authorizeSendKey),
		},
	}
}

// Run waits for ctx to end, and then ends all streams. An HTTP server's shutdown does not end WebSockets.
func (s *Server) Run(ctx context.Context) error {
	<-ctx.Done()
	s.mu.Lock()
	s.stopped = true
	for _, streams := range s.streams {
		for _, st := range streams {
			st.end(errStopping)
		}
	}
	s.mu.Unlock()
	s.relays.Wait()
	return nil
}
