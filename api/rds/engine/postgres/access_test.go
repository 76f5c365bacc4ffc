package postgres

import (
	"crypto/tls"
	"encoding/pem"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"eucad/api/rds/engine"
	"eucad/api/rds/engine/enginetest"
	"eucad/scripts/tier"
)

// refusedWith reports whether the server has answered with one of some SQLSTATEs.
func refusedWith(err error, codes ...string) bool {
	refusal, ok := errors.AsType[*pgconn.PgError](err)
	return ok && slices.Contains(codes, refusal.Code)
}

func TestMasterUser(t *testing.T) {
	tier.Require(t, tier.Databases)
	p := suite(t).Primary(t)
	p.Exec("CREATE ROLE app LOGIN PASSWORD 'app'", "GRANT rds_superuser TO app", "GRANT app TO current_user",
		"CREATE DATABASE app OWNER app TEMPLATE template0", "SET session_replication_role = replica",
		"SET timezone = 'America/New_York'", `SELECT 'a' COLLATE "en_US"`)
	const properties = "SELECT * FROM unnest('{B,a}'::text[]) ORDER BY 1; SHOW data_checksums; SHOW server_encoding"
	if got, want := p.Query(properties), "a B on UTF8"; got != want {
		t.Errorf("order, checksums and encoding: %s, want %s", got, want)
	}
	extensions := strings.Fields(p.Query("SELECT name FROM pg_available_extensions"))
	extensions = append(extensions, "pg_stat_statements", "pgcrypto", "uuid-ossp", "pg_trgm", "citext", "hstore")
	for _, name := range extensions {
		p.Exec("CREATE EXTENSION IF NOT EXISTS " + identifier(name) + " CASCADE")
	}
	p.Exec("SELECT count(*), pg_stat_statements_reset() FROM pg_stat_statements", "SELECT digest('a', 'sha256')",
		"CREATE SERVER other FOREIGN DATA WRAPPER postgres_fdw")

	c, err := p.Login()
	check(t, err)
	defer c.Close()
	for _, sql := range []string{
		"COPY t TO PROGRAM 'true'", "COPY t FROM 'PG_VERSION'", "COPY t TO '" + p.Host.Run + "/out'",
		"SELECT pg_read_file('PG_VERSION')", "SELECT pg_ls_dir('.')", "SELECT lo_import('PG_VERSION')",
		"GRANT pg_execute_server_program TO current_user", "GRANT pg_read_server_files TO app",
		"CREATE ROLE x IN ROLE pg_write_server_files", "CREATE ROLE x SUPERUSER", "CREATE ROLE x REPLICATION",
		"ALTER ROLE current_user SUPERUSER", "GRANT rdsadmin TO app", "GRANT rdsrepladmin TO app", "SET ROLE rdsadmin",
		"ALTER ROLE rdsadmin PASSWORD 'x'", "ALTER ROLE rdsrepladmin PASSWORD 'x'", "DROP ROLE rdsrepladmin",
		"ALTER ROLE rdsadmin SET work_mem = 64", "ALTER ROLE ALL SET work_mem = 64", "DROP DATABASE rdsadmin",
		"ALTER DATABASE rdsadmin SET work_mem = 64", "ALTER SYSTEM SET work_mem = 64", "LOAD 'auto_explain'",
		"UPDATE pg_authid SET rolsuper = true", "SELECT pg_drop_replication_slot('archive')",
		"CREATE EXTENSION file_fdw", "CREATE EXTENSION adminpack", "CREATE EXTENSION plpython3u",
		"CREATE FUNCTION f() RETURNS int LANGUAGE c AS 'plpgsql'", "CREATE EXTENSION dblink",
		"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'rdsadmin'",
	} {
		// Those for a missing privilege, role and extension.
		if err := c.Exec(t.Context(), sql); !refusedWith(err, "42501", "42704", "0A000") {
			t.Errorf("%s: got %v, want a refusal", sql, err)
		}
	}

	// Nothing that the user may do stops the supervisor.
	p.Exec("DROP DATABASE postgres", "CREATE ROLE other")
	var clients []enginetest.Client
	for {
		c, err := p.Login()
		if refusedWith(err, "53300") {
			break
		}
		check(t, err)
		defer c.Close()
		clients = append(clients, c)
	}
	p.Await("full", func(s engine.State) bool { return s.Connections == len(clients)+1 })
	p.Settings.Password, p.Settings.Open = "another", false
	p.Apply()
	if c.Exec(t.Context(), "SELECT 1") == nil {
		t.Error("a client has stayed without Open")
	}
}

func TestLogins(t *testing.T) {
	tier.Require(t, tier.Databases)
	s := suite(t)
	p, ctx := s.Primary(t), t.Context()
	p.Settings.Parameters = map[string]string{
		"log_statement": "all", "log_min_duration_statement": "0", "log_min_messages": "debug5", "debug_print_parse": "1",
		"log_min_error_statement": "debug5", "log_replication_commands": "1", "statement_timeout": "60000",
		"default_transaction_read_only": "1", "search_path": "nowhere", "standard_conforming_strings": "0",
	}
	p.Apply()
	const password = "a new password"
	p.Settings.Password, p.Settings.Secret = password, `a new:\secret`
	r := p.Replica("reader", false)
	seen := p.Logs() + r.Logs() + r.Query("SHOW primary_conninfo") + p.Query("SELECT query FROM pg_stat_activity")
	for _, secret := range []string{password, "a new:", "SCRAM-SHA-256$"} {
		if strings.Contains(seen, secret) {
			t.Errorf("%q is in a log or a view", secret)
		}
	}

	admitted := func(user, password, database, options string) bool {
		c, err := login(ctx, p.Address(), user, password, database, options)
		if err == nil {
			c.Close()
		} else if !refusedWith(err, "28000", "28P01") {
			t.Fatal(err)
		}
		return err == nil
	}
	user, secret := p.Settings.MasterUser, p.Settings.Secret
	for _, tt := range []struct {
		user, password, database, options string
		want                              bool
	}{
		{user, password, "postgres", "", true},
		{user, "wrong", "postgres", "", false},
		{user, password, "postgres", "sslmode=disable", false},
		{user, password, adminRole, "", false},
		{user, password, "", "replication=true", false},
		{adminRole, password, "postgres", "", false},
		{replicationRole, secret, "postgres", "", false},
		{replicationRole, secret, "postgres", "replication=database", false},
		{replicationRole, secret, "", "replication=true sslmode=disable", false},
		{replicationRole, "wrong", "", "replication=true", false},
		{replicationRole, secret, "", "replication=true", true},
	} {
		if got := admitted(tt.user, tt.password, tt.database, tt.options); got != tt.want {
			t.Errorf("%+v: admitted is %t", tt, got)
		}
	}

	p.Engine.(*Engine).host.Peers = netip.PrefixFrom(r.Host.Listen, 32) // the test connects from another address
	p.Settings.Parameters = map[string]string{forceSSL: "0"}
	p.Settings.TLSCert, p.Settings.TLSKey = enginetest.Certificate(t)
	p.Apply()
	if admitted(replicationRole, secret, "", "replication=true") {
		t.Error("an address outside Peers may replicate")
	}
	if !admitted(user, password, "postgres", "sslmode=disable") {
		t.Error("TLS is required without " + forceSSL)
	}
	c, err := login(ctx, p.Address(), user, password, "postgres", "")
	check(t, err)
	defer c.Close()
	want, _ := pem.Decode([]byte(p.Settings.TLSCert))
	if !slices.Equal(c.Conn().(*tls.Conn).ConnectionState().PeerCertificates[0].Raw, want.Bytes) {
		t.Error("the server has not loaded the new certificate")
	}

	const id = "SELECT system_identifier FROM pg_control_system()"
	if first := p.Query(id); s.Primary(t).Query(id) == first {
		t.Errorf("two databases have the system identifier %s", first)
	}
}
