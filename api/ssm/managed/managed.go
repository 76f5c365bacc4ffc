// Package managed serves the parts of Systems Manager that act on instances: Session Manager, Run Command, documents
// and associations. eucad is only the broker between users and AWS's own agent, which does the work in the guest.
//
// An agent keeps a control channel to the leader (agent.go, agent_api.go), bound to the instance whose credentials
// opened it. One loop delivers commands, and commits each delivery before it sends it (dispatch.go). An association
// only starts commands (association_run.go). A session is a row and a broker.Relay, and another loop ends those that
// are no longer allowed (session_watch.go). All loops sleep while nothing is in use.
package managed

import (
	"context"
	"net/netip"
	"sync"

	"eucad/api/authz"
	"eucad/api/service"
	"eucad/api/ssm/broker"
	"eucad/store"
	"eucad/store/cloud/audit"
	"eucad/store/cloud/usage"
	"eucad/store/module/series"
	"eucad/store/module/ssm"
)

const principal = "ssm.amazonaws.com"

// Options are a Server's dependencies.
type Options struct {
	service.Deps
	Series *series.Store
	Trail  *audit.Trail
	Count  func(usage.Event, int64)

	RelayAddress netip.Addr // to which AWS's host names resolve
}

// A Server holds the connections of all agents and sessions.
type Server struct {
	Options
	broker         *broker.Broker
	sessionChanged chan struct{}

	mu       sync.Mutex
	agents   map[string]*agent   // by instance
	sessions map[string]*session // by ID
}

// New returns a Server, whose Run the caller must start.
func New(o Options) *Server {
	return &Server{Options: o, broker: broker.New(), sessionChanged: make(chan struct{}, 1),
		agents: map[string]*agent{}, sessions: map[string]*session{}}
}

// Run closes all connections when ctx ends.
func (s *Server) Run(ctx context.Context) error {
	<-ctx.Done()
	s.broker.Close()
	return nil
}

// Extend adds the Server's actions and loops to Systems Manager.
func (s *Server) Extend(to *service.Service) {
	actions := service.Bind(s, agentActions, associationActions, commandActions, documentActions, sessionActions)
	for name := range actions {
		to.Permissions[name], to.Options[name] = authz.InHandler("ssm:"+name), service.Options{PageSize: 50}
	}
	for _, name := range []string{"CancelCommand", "DescribeInstanceInformation", "DescribeSessions",
		"GetCommandInvocation", "ListAssociations", "ListCommandInvocations", "ListCommands", "ListDocuments"} {
		to.Permissions[name] = authz.OnAny("ssm:" + name)
	}
	to.Options["ListInstanceAssociations"], to.Options["UpdateInstanceInformation"] = ofAgents, ofAgents
	to.Actions, to.Work = service.Join(to.Actions, actions), listWork
	to.AgentAPIs, to.Files = []service.Service{s.agentAPI(), s.pollingAPI()}, s.userChannel()
	to.Controllers = []service.Controller{s.commandController(), s.associationController(), s.historyController()}
	to.Loops = []service.Loop{
		{Name: "sessions", Until: s.watchSessions, Wake: s.sessionChanged,
			On: []store.Kind{ssm.Sessions.Kind, store.KindAccount}},
	}
}

// ofAgents keeps agents' routine calls out of the audit trail, and lets all of an account's reconnect at once.
var ofAgents = service.Options{DataPlane: true, FromAgent: true}

func (s *Server) count(what, account string) {
	s.Count(usage.Event{Op: usage.Takes, Account: account, Kind: usage.Kind{What: what}}, 1)
}
