package mysql

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"eucad/api/rds/engine"
)

const errStaticVariable = 1238

// setUp completes a start. No client or scheduled event can commit before it ends.
func (s *server) setUp(ctx context.Context, want engine.Settings) error {
	s.tls, s.variables = want.TLSCert+want.TLSKey, variables(want)
	for _, name := range sqlOnly {
		if value, ok := s.variables[name]; ok {
			if err := s.setVariable(ctx, name, literal(value)); err != nil {
				return fmt.Errorf("set %s: %w", name, err)
			}
		}
	}
	// A new database's standby may not exist yet. It gets the master user before it counts as having all commits.
	if !s.record.Replica {
		if err := s.createMaster(ctx, want); err != nil {
			return err
		}
	}
	return s.replicate(ctx, want)
}

// Configure implements engine.Engine.
func (e *Engine) Configure(ctx context.Context, want engine.Settings) (rejected []string, _ error) {
	s, err := e.running()
	if err != nil {
		return nil, err
	}
	if !want.Open { // before waiting commits are released
		if err := s.admit(ctx, want); err != nil {
			return nil, err
		}
	}
	if err := s.reloadTLS(ctx, want); err != nil {
		return nil, err
	}
	if err := s.replicate(ctx, want); err != nil {
		return nil, err
	}
	if rejected, err = s.setVariables(ctx, want); err != nil {
		return nil, err
	}
	if !s.record.Replica {
		if err := s.setMasterPassword(ctx, want); err != nil {
			return nil, err
		}
	}
	return rejected, s.admit(ctx, want)
}

// admit opens or closes the server, to clients and to scheduled events.
func (s *server) admit(ctx context.Context, want engine.Settings) error {
	scheduler := strings.ToUpper(cmp.Or(want.Parameters["event_scheduler"], "ON"))
	events := want.Open && !s.record.Replica && (scheduler == "ON" || scheduler == "1")
	return s.admin.exec(ctx, "SET GLOBAL offline_mode = "+onOff(!want.Open),
		"SET GLOBAL event_scheduler = "+onOff(events))
}

// replicate applies the settings of replication and of the binary log.
func (s *server) replicate(ctx context.Context, want engine.Settings) error {
	if want.Standby != s.settings.Standby {
		s.setStandby("")
	}
	waits := want.Standby != "" && !s.record.Replica
	err := s.admin.exec(ctx, fmt.Sprintf("SET GLOBAL rpl_semi_sync_source_enabled = %s, GLOBAL max_binlog_size = %d",
		onOff(waits), logFileSize(want)))
	if err != nil {
		return err
	}
	s.setStandby(want.Standby)
	s.mu.Lock()
	s.settings = want
	s.mu.Unlock()
	s.wakeUp()
	if s.record.Replica {
		return s.follow(ctx, want)
	}
	return s.admitReplicas(ctx, want.Secret)
}

// setStandby names the server that commits wait for. A name is set only while they do.
func (s *server) setStandby(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.settings.Standby != name {
		s.settings.Standby = name
		s.term++
	}
}

func (s *server) reloadTLS(ctx context.Context, want engine.Settings) error {
	if s.tls == want.TLSCert+want.TLSKey {
		return nil
	}
	err := s.writeTLS(want)
	if err == nil {
		err = s.admin.exec(ctx, "ALTER INSTANCE RELOAD TLS")
	}
	if err != nil {
		return fmt.Errorf("replace the certificate: %w", err)
	}
	s.tls = want.TLSCert + want.TLSKey
	return nil
}

// setVariables sets those that have changed, and resets those that are no longer wanted.
func (s *server) setVariables(ctx context.Context, want engine.Settings) (rejected []string, _ error) {
	wanted, fixed := variables(want), s.fixedOptions(want, s.record)
	if maps.Equal(wanted, s.variables) {
		return nil, nil
	}
	for name := range s.variables {
		if _, stays := wanted[name]; !stays && fixed[name] == "" {
			if err := s.setVariable(ctx, name, "DEFAULT"); err != nil && errorNumber(err) == 0 {
				return nil, err
			}
		}
	}
	maps.DeleteFunc(s.variables, func(name, _ string) bool {
		// A character set and its collation change each other. In the order of their names, the collation wins.
		_, stays := wanted[name]
		return !stays || strings.HasPrefix(name, "character_set_") || strings.HasPrefix(name, "collation_")
	})
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		value := wanted[name]
		if old, ok := s.variables[name]; ok && old == value || fixed[name] != "" && strings.EqualFold(fixed[name], value) {
			continue
		}
		if fixed[name] != "" || !validName.MatchString(name) || exceedsMemory(want, name, value) {
			rejected = append(rejected, name)
			continue
		}
		switch err := s.setVariable(ctx, name, literal(value)); {
		case err == nil:
			s.variables[name] = value
		case errorNumber(err) == 0:
			return nil, err
		default:
			rejected = append(rejected, name)
		}
	}
	return rejected, nil
}

// setVariable ignores one that needs a restart.
func (s *server) setVariable(ctx context.Context, name, value string) error {
	// A name with a hyphen is an option without a variable. New versions of TLS would take effect with a certificate.
	if strings.Contains(name, "-") || name == "tls_version" {
		return nil
	}
	if err := s.admin.exec(ctx, "SET GLOBAL "+identifier(name)+" = "+value); errorNumber(err) != errStaticVariable {
		return err
	}
	return nil
}

func literal(value string) string {
	if number.MatchString(value) {
		return value
	}
	return quote(value)
}
