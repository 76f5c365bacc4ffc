package server

import (
	"context"
	"maps"
	"slices"
	"strings"

	"eucad/api/rds/channel"
	"eucad/api/rds/engine"
)

// demandTLS are never given up on suspicion.
var demandTLS = []string{"rds.force_ssl", "require_secure_transport"}

// settings returns the desired ones, with the last working value of each parameter that has been rejected.
func (s *Server) settings(d *channel.Desired) engine.Settings {
	maps.DeleteFunc(s.rejected, func(name, value string) bool { return d.Parameters[name] != value })
	settings, working := d.Settings, s.currentRecord().Parameters
	settings.Open, settings.Parameters = false, maps.Clone(d.Parameters)
	for name, value := range s.rejected {
		delete(settings.Parameters, name)
		if last, ok := working[name]; ok && last != value {
			settings.Parameters[name] = last
		}
	}
	return settings
}

// withParameters calls start until it succeeds, each time without the parameters that may have made it fail.
func (s *Server) withParameters(ctx context.Context, d *channel.Desired, start func(engine.Settings) error) error {
	s.rejected = map[string]string{}
	var first error
	for {
		settings, r := s.settings(d), s.currentRecord()
		err := start(settings)
		if err == nil {
			if maps.Equal(r.Parameters, settings.Parameters) && r.MemoryMiB == d.MemoryMiB {
				return nil
			}
			r.Parameters, r.MemoryMiB = settings.Parameters, d.MemoryMiB
			return s.save(r, false)
		}
		if first == nil {
			first = err
		}
		suspects := s.suspects(d, r, err)
		if len(suspects) == 0 || ctx.Err() != nil || !s.lease.allows() {
			return first
		}
		for _, name := range suspects {
			s.rejected[name] = d.Parameters[name]
		}
	}
}

// suspects returns the parameters that an error names, or else those that have not worked before at this size.
func (s *Server) suspects(d *channel.Desired, r record, err error) []string {
	var named, untried []string
	reason := strings.ReplaceAll(err.Error(), "-", "_") // MySQL uses both
	for name, value := range d.Parameters {
		last, worked := r.Parameters[name]
		switch _, done := s.rejected[name]; {
		case done || slices.Contains(demandTLS, name) || worked && last == value && d.MemoryMiB >= r.MemoryMiB:
		case strings.Contains(reason, name):
			named = append(named, name)
		default:
			untried = append(untried, name)
		}
	}
	if len(named) > 0 {
		return named
	}
	return untried
}
