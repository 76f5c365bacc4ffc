package postgres

import (
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"eucad/api/rds/engine"
)

// setRoles sets the replicas' secret and the master user's password, without waiting for a standby, which needs the
// secret to connect.
func (e *Engine) setRoles(ctx context.Context, s engine.Settings) error {
	if s.Secret != "" && s.Secret != e.run.secret {
		if err := e.withPassword(ctx, "ALTER ROLE "+replicationRole, s.Secret, ""); err != nil {
			return fmt.Errorf("set the replicas' secret: %w", err)
		}
		e.run.secret = s.Secret
	}
	if s.Password != "" && s.Password != e.run.password {
		e.run.password, e.run.unconfirmed = "", true
		if err := e.setMaster(ctx, s); err != nil {
			return fmt.Errorf("set up the master user: %w", err)
		}
	}
	e.run.password = s.Password
	return nil
}

func (e *Engine) setMaster(ctx context.Context, s engine.Settings) error {
	if slices.Contains([]string{adminRole, replicationRole, masterRole}, s.MasterUser) ||
		slices.Contains([]string{adminRole, "template0"}, s.Database) || strings.HasPrefix(s.MasterUser, "pg_") {
		return fmt.Errorf("the user's name %q or the database's name %q is reserved", s.MasterUser, s.Database)
	}
	user := identifier(s.MasterUser)
	exists, err := e.holds(ctx, "EXISTS (SELECT FROM pg_authid WHERE rolname = "+literal(s.MasterUser)+")")
	if err != nil {
		return err
	}
	if exists {
		return e.withPassword(ctx, "ALTER ROLE "+user+" LOGIN VALID UNTIL 'infinity'", s.Password, "")
	}
	// The user comes last, in one transaction, because it marks the work as done.
	owned := []string{"postgres", "template1"}
	if s.Database != "" {
		owned = append(owned, s.Database)
		exists, err := e.holds(ctx, "EXISTS (SELECT FROM pg_database WHERE datname = "+literal(s.Database)+")")
		if err == nil && !exists {
			err = e.exec(ctx, "CREATE DATABASE "+identifier(s.Database))
		}
		if err != nil {
			return err
		}
	}
	// With the collations' version, the server warns if a later pack's C library may sort differently.
	rest := "GRANT " + masterRole + " TO " + user + ` WITH ADMIN OPTION;
		UPDATE pg_database SET datcollversion = pg_database_collation_actual_version(oid)
		WHERE datcollversion IS NULL AND datname NOT IN ('template0', '` + adminRole + "');"
	for _, database := range owned {
		rest += "ALTER DATABASE " + identifier(database) + " OWNER TO " + user + ";"
	}
	return e.withPassword(ctx, "CREATE ROLE "+user+" LOGIN CREATEDB CREATEROLE", s.Password, rest)
}

// withPassword runs a statement with a clause for the password's verifier (RFC 5803), and then the rest.
func (e *Engine) withPassword(ctx context.Context, statement, password, rest string) error {
	const iterations = 4096 // PostgreSQL's default
	salt := make([]byte, 16)
	rand.Read(salt)
	salted, err := pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size)
	if err != nil {
		return err
	}
	key := func(name string) []byte {
		h := hmac.New(sha256.New, salted)
		h.Write([]byte(name))
		return h.Sum(nil)
	}
	stored, text := sha256.Sum256(key("Client Key")), base64.StdEncoding.EncodeToString
	return e.exec(ctx, fmt.Sprintf("%s PASSWORD 'SCRAM-SHA-256$%d:%s$%s:%s'; %s",
		statement, iterations, text(salt), text(stored[:]), text(key("Server Key")), rest))
}

// confirmPassword waits until the standby, if there is one, has the master user's new password.
func (e *Engine) confirmPassword(ctx context.Context, standby string) error {
	if e.run.unconfirmed && standby != "" {
		end, err := e.query(ctx, e.admin, "SELECT pg_current_wal_flush_lsn()")
		if err != nil {
			return err
		}
		err = poll(ctx, func() (bool, error) {
			return e.holds(ctx, "EXISTS (SELECT FROM pg_stat_replication WHERE application_name = "+literal(standby)+
				" AND flush_lsn >= "+literal(end[0][0])+")")
		})
		if err != nil {
			return fmt.Errorf("wait for the standby to store the password: %w", err)
		}
	}
	e.run.unconfirmed = false
	return nil
}
