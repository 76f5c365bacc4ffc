// Package server supervises a database's engine inside its guest.
package server

import (
	"context"
	"net/http"
	"net/netip"
	"time"

	"eucad/api/rds/engine"
)

// A Config is what a Server works with.
type Config struct {
	engine.Host
	Engine engine.Engine
	Peer   netip.Addr // its own address in Host.Peers

	StepClock func(time.Duration) error
}

// A Server answers the front end's requests.
type Server struct {
	*http.ServeMux
	Config
}

// New returns a Server, which starts nothing before Run.
func New(c Config) (*Server, error) { return &Server{http.NewServeMux(), c}, nil }

// Run works until ctx ends, and then kills the engine.
func (s *Server) Run(ctx context.Context) error { return nil }

// State returns what the engine has last said, or the zero value while it does not run.
func (s *Server) State() engine.State { return engine.State{} }
