package mysql

import (
	"context"
	"crypto/sha256"
	"fmt"

	"eucad/api/rds/engine"
)

// The master user lacks these privileges that it has on AWS, whose server is patched:
//
//   - RELOAD also allows RESET MASTER, which deletes the binary log and reuses its GTIDs.
//   - With REPLICATION SLAVE, a client could acknowledge commits in the standby's place.
const (
	writePrivileges = "INSERT, UPDATE, DELETE, CREATE, DROP, REFERENCES, INDEX, ALTER, CREATE TEMPORARY TABLES, " +
		"CREATE VIEW, CREATE ROUTINE, ALTER ROUTINE, TRIGGER"
	masterPrivileges = writePrivileges + ", SELECT, EXECUTE, EVENT, LOCK TABLES, SHOW VIEW, SHOW DATABASES, PROCESS, " +
		"REPLICATION CLIENT, CREATE USER, CREATE ROLE, DROP ROLE, ROLE_ADMIN, APPLICATION_PASSWORD_ADMIN, SHOW_ROUTINE, " +
		"XA_RECOVER_ADMIN, FLUSH_TABLES, FLUSH_STATUS, FLUSH_USER_RESOURCES, FLUSH_OPTIMIZER_COSTS"

	// Dumps name their objects' definers. These privileges allow any but an account with SYSTEM_USER.
	masterPrivileges80 = masterPrivileges + ", SET_USER_ID"
	masterPrivileges84 = masterPrivileges + ", SET_ANY_DEFINER, ALLOW_NONEXISTENT_DEFINER, FLUSH_PRIVILEGES"
)

// An account is created locked and without a password, and gets both last. So an interrupted creation is repeated.
type account struct{ user, host string }

func (a account) String() string { return quote(a.user) + "@" + quote(a.host) }

// inspect reports whether an account has been created, and whether it has a password.
func (s *server) inspect(ctx context.Context, a account, password string) (created, matches bool, _ error) {
	r, err := s.admin.first(ctx, "SELECT authentication_string AS hash, account_locked AS locked FROM mysql.user "+
		"WHERE user = "+quote(a.user)+" AND host = "+quote(a.host))
	created = r != nil && (r["hash"] != "" || r["locked"] == "N")
	return created, r["locked"] == "N" && passwordMatches(r["hash"], password), err
}

func (a account) create() string { return fmt.Sprintf("CREATE USER IF NOT EXISTS %s ACCOUNT LOCK", a) }

// identify returns a statement that has only the password's hash, so that no log or process list can show more.
func (a account) identify(password string) string {
	return fmt.Sprintf("ALTER USER %s IDENTIFIED WITH caching_sha2_password AS %s PASSWORD EXPIRE NEVER ACCOUNT UNLOCK",
		a, quote(hashPassword(password, newSalt())))
}

// createMaster does nothing if the user exists, or if there is no password.
func (s *server) createMaster(ctx context.Context, want engine.Settings) error {
	if want.Password == "" {
		return nil
	}
	master := account{want.MasterUser, "%"}
	if created, _, err := s.inspect(ctx, master, ""); created || err != nil {
		return err
	}
	privileges := masterPrivileges84
	if s.is80() {
		privileges = masterPrivileges80
	}
	statements := []string{
		master.create(),
		fmt.Sprintf("GRANT %s ON *.* TO %s WITH GRANT OPTION", privileges, master),
		fmt.Sprintf("REVOKE %s ON mysql.* FROM %s", writePrivileges, master),
		fmt.Sprintf("REVOKE %s ON sys.* FROM %s", writePrivileges, master),
	}
	if want.Database != "" {
		statements = append(statements, "CREATE DATABASE IF NOT EXISTS "+identifier(want.Database))
	}
	if err := s.changeAccounts(ctx, append(statements, master.identify(want.Password))...); err != nil {
		return fmt.Errorf("create the master user: %w", err)
	}
	s.accounts[master.String()] = want.Password
	return nil
}

func (s *server) setMasterPassword(ctx context.Context, want engine.Settings) error {
	master := account{want.MasterUser, "%"}
	if want.Password != "" && want.Password != s.accounts[master.String()] {
		created, matches, err := s.inspect(ctx, master, want.Password)
		switch {
		case err != nil:
		case !created:
			err = s.createMaster(ctx, want)
		case !matches:
			err = s.changeAccounts(ctx, master.identify(want.Password))
		}
		if err != nil {
			return fmt.Errorf("set the master user's password: %w", err)
		}
	}
	s.accounts[master.String()] = want.Password
	return nil
}

// changeAccounts runs statements that replicate. They block all logins while they wait for the standby, also the
// standby's own, so that one must be connected first.
func (s *server) changeAccounts(ctx context.Context, statements ...string) error {
	err := poll(ctx, func() (bool, error) {
		if s.settings.Standby == "" {
			return true, nil
		}
		state, err := s.state(ctx)
		return state.StandbyConnected, err
	})
	if err != nil {
		return err
	}
	return s.writer.exec(ctx, statements...)
}

// replicaPassword fits a secret to the 32 characters that replication allows.
func replicaPassword(secret string) string {
	return fmt.Sprintf("%.16x", sha256.Sum256([]byte(secret)))
}

// admitReplicas maintains their account. Each primary does so for itself, without the binary log and the standby.
func (s *server) admitReplicas(ctx context.Context, secret string) error {
	a, password := account{replicaUser, s.host.Peers.Masked().String()}, replicaPassword(secret)
	if secret == "" || s.accounts[a.String()] == password {
		return nil
	}
	others, err := s.admin.query(ctx, "SELECT host AS h FROM mysql.user WHERE user = "+quote(a.user)+
		" AND host <> "+quote(a.host))
	if err != nil {
		return err
	}
	var statements []string
	for _, other := range others { // a restored database has other peers
		statements = append(statements, "DROP USER "+account{a.user, other["h"]}.String())
	}
	created, matches, err := s.inspect(ctx, a, password)
	if err != nil {
		return err
	}
	if !created { // CONNECTION_ADMIN admits it to a closed or full server, and skips init_connect
		statements = append(statements,
			fmt.Sprintf("CREATE USER IF NOT EXISTS %s REQUIRE SSL WITH MAX_USER_CONNECTIONS 1000 ACCOUNT LOCK", a),
			fmt.Sprintf("GRANT REPLICATION SLAVE, CONNECTION_ADMIN, SYSTEM_USER ON *.* TO %s", a))
	}
	if !matches {
		statements = append(statements, a.identify(password))
	}
	if err := s.admin.exec(ctx, statements...); err != nil {
		return fmt.Errorf("create the replicas' account: %w", err)
	}
	s.accounts[a.String()] = password
	return nil
}
