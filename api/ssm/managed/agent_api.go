package managed

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"

	"eucad/api/authz"
	"eucad/api/catalog"
	"eucad/api/protocol"
	"eucad/api/service"
	"eucad/api/ssm/broker"
	"eucad/api/ssm/channel"
	"eucad/store"
	"eucad/store/module/ssm"
)

// A channelRequest is the input of each action of ssmmessages, of which AWS publishes no model.
type channelRequest struct {
	ID *string `name:"Id" in:"uri" required:"true" max:"96"`

	Version *string `name:"MessageSchemaVersion"`
	Request *string `name:"RequestId"`
	Client  *string `name:"ClientId"`
}

// agentAPI returns ssmmessages. An agent posts for a token, and then opens a WebSocket on the same path.
func (s *Server) agentAPI() service.Service {
	const control, data = "/v1/control-channel/{Id}", "/v1/data-channel/{Id}"
	api := service.Service{Model: &protocol.Model{API: catalog.API{Name: "ssmmessages", Protocol: "rest-json"}},
		Permissions: authz.Declarations{}, Options: map[string]service.Options{}}
	actions := make(service.Table[*Server])
	add := func(name, method, path string, do func(*Server, context.Context, *channelRequest) (http.HandlerFunc, error)) {
		actions[name], api.Options[name] = service.Handle(do), ofAgents
		api.Routes = append(api.Routes, protocol.Route{Action: name, Method: method, Path: path})
		api.Permissions[name] = func(ctx context.Context, _ any) error {
			return allow(ctx, "ssmmessages:"+name, "*", nil, sourceKey(ctx))
		}
	}
	add("CreateControlChannel", http.MethodPost, control, (*Server).createControlChannel)
	add("OpenControlChannel", http.MethodGet, control, (*Server).openControlChannel)
	add("CreateDataChannel", http.MethodPost, data, (*Server).createDataChannel)
	add("OpenDataChannel", http.MethodGet, data, (*Server).openDataChannel)
	api.Actions, api.Known = service.Bind(s, actions), slices.Sorted(maps.Keys(actions))
	return api
}

// issue answers with a new token. The agent requires this status, and XML.
func issue(t *broker.Token) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/xml")
		w.Header().Set("Connection", "close") // the agent uses each connection once, but leaves it open
		w.WriteHeader(http.StatusCreated)
		fmt.Fprintf(w, "<Channel><MessageSchemaVersion>1.0</MessageSchemaVersion><TokenValue>%s</TokenValue></Channel>",
			t.Issue())
	}
}

func (s *Server) channelAgent(ctx context.Context, instance string) (a *agent, err error) {
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		a, err = s.callingAgent(ctx, rx, instance)
		return err
	})
	return a, err
}

func (s *Server) createControlChannel(ctx context.Context, in *channelRequest) (http.HandlerFunc, error) {
	a, err := s.channelAgent(ctx, *in.ID)
	if err != nil {
		return nil, err
	}
	return issue(&a.token), s.register(ctx, a, func(*ssm.Agent) {}) // a restore may have lost its row
}

func (s *Server) openControlChannel(ctx context.Context, in *channelRequest) (http.HandlerFunc, error) {
	a, err := s.channelAgent(ctx, *in.ID)
	g := grantOf(ctx)
	return func(w http.ResponseWriter, r *http.Request) {
		conn := broker.Accept(w, r, a.token.Use)
		if conn == nil {
			return
		}
		// The channel ends with its credentials, and the agent opens another with new ones.
		control := s.broker.Control(conn, g.principal.Session.Expires.Sub(s.DB.Now()),
			func(ctx context.Context, m channel.Message) []byte { return s.receive(ctx, a, m) })
		a.link.Swap(&link{control, g}).Close()
		if err := cmp.Or(s.resumeCommands(ctx, a), s.joinAssociations(ctx, a)); err != nil {
			slog.Debug("an agent's work waits for the next attempt", "instance", a.instance, "err", err)
		}
	}, err
}

// agentSession returns a session on the calling instance, or nil if it has ended or is unknown, as after a restore.
func (s *Server) agentSession(ctx context.Context, id string) (live *session, err error) {
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		a, err := s.callingAgent(ctx, rx, sourceInstance(ctx))
		if err != nil {
			return err
		}
		row, ok, err := ssm.FindSession(ctx, rx, a.account, id)
		if ok && row.Instance != a.instance {
			return errNotTheInstance
		} else if ok && row.Ended.IsZero() {
			live = s.sessionOf(row)
		}
		return err
	})
	return live, err
}

func (s *Server) createDataChannel(ctx context.Context, in *channelRequest) (http.HandlerFunc, error) {
	live, err := s.agentSession(ctx, *in.ID)
	if live == nil {
		return issue(new(broker.Token)), err
	}
	return issue(&live.relay.Tokens[broker.Agent]), err
}

// openDataChannel also opens that of an ended session, only to close it. After a refusal, the shell would keep running.
func (s *Server) openDataChannel(ctx context.Context, in *channelRequest) (http.HandlerFunc, error) {
	live, err := s.agentSession(ctx, *in.ID)
	admit := func(token string) bool { return live == nil || live.relay.Tokens[broker.Agent].Use(token) }
	return func(w http.ResponseWriter, r *http.Request) {
		switch conn := broker.Accept(w, r, admit); {
		case conn == nil:
		case live == nil:
			s.broker.Dismiss(conn, channel.Closed{SessionID: *in.ID})
		default:
			live.relay.Attach(broker.Agent, conn)
		}
	}, err
}
