package managed

import (
	"context"
	"time"

	"eucad/api/authz"
	"eucad/api/catalog"
	"eucad/api/protocol"
	"eucad/api/service"
	"eucad/store/base/clock"
)

const pollTime = 15 * time.Second // the agent waits 20

type pollRequest struct {
	Destination                *string
	Request                    *string `name:"MessagesRequestId"`
	VisibilityTimeoutInSeconds *int64
}

type pollResponse struct{ Messages []string }

// pollingAPI returns ec2messages, which never has a message. Agents poll it until a minute after their control channel
// has opened. A refusal would make each of them fill its log and the audit trail every two seconds.
func (s *Server) pollingAPI() service.Service {
	const name = "GetMessages"
	actions := make(service.Table[*Server])
	actions[name] = service.Handle(func(_ *Server, ctx context.Context, _ *pollRequest) (*pollResponse, error) {
		wait, stop := service.Polling(ctx)
		defer stop()
		clock.Sleep(wait, clock.System, pollTime)
		return &pollResponse{[]string{}}, nil
	})
	api := catalog.API{Name: "ec2messages", Protocol: "json", Target: "EC2WindowsMessageDeliveryService"}
	return service.Service{Model: &protocol.Model{API: api, Known: []string{name}}, Actions: service.Bind(s, actions),
		Permissions: authz.Declarations{name: authz.Public}, Options: map[string]service.Options{name: ofAgents}}
}
