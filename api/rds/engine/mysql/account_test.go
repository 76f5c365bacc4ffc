package mysql

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"eucad/api/rds/engine/enginetest"
)

func TestHashPassword(t *testing.T) {
	for password, want := range map[string]string{ // from openssl passwd -5 -salt saltstring
		"Hello world!":           "5B8vYYiY.CVt1RlTTf8KbXBH3hsxY/GNooZaBBGWEc5",
		strings.Repeat("ab", 20): "W75Z63jjP8vkhv4ODlPotNJXSTPWZ0VSt6roiuNejC0",
	} {
		if got := hashPassword(password, "saltstring"); got != hashPrefix+"saltstring"+want {
			t.Errorf("the hash of %q is %s, want %s", password, got, want)
		}
	}
	if hash := hashPassword("right", newSalt()); !passwordMatches(hash, "right") || passwordMatches(hash, "wrong") {
		t.Errorf("%s does not match exactly its password", hash)
	}
}

func testMasterUser(t *testing.T, suite enginetest.Suite) {
	p, ctx := suite.Primary(t), t.Context()
	const password = "the second password"
	p.Settings.Parameters = map[string]string{"general_log": "1", "slow_query_log": "1", "long_query_time": "0",
		"log_output": "FILE,TABLE"}
	p.Settings.Password = password
	p.Apply()
	plain, err := login(ctx, p.Address(), "Master", password, "Shop", "false") // the first login needs the RSA key
	check(t, err)
	plain.Close()
	r := p.Replica("reader", false)

	p.Exec("CREATE USER app IDENTIFIED BY 'app'", "GRANT ALL ON Shop.* TO app", "CREATE ROLE staff", "GRANT staff TO app",
		"CREATE FUNCTION f() RETURNS INT RETURN 1", "CREATE DEFINER = app VIEW v AS SELECT f()",
		"CREATE TRIGGER tr BEFORE INSERT ON t FOR EACH ROW SET @n = 1", "CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO DO 1",
		"INSERT INTO t VALUES (1)", "SELECT * FROM sys.version",
		"CALL mysql.rds_rotate_general_log", "CALL mysql.rds_rotate_slow_log",
		"CREATE USER deputy IDENTIFIED BY 'deputy'",
		"GRANT "+masterPrivileges+" ON *.* TO deputy WITH GRANT OPTION")
	for table, want := range map[string]string{"general_log": "0", "general_log_backup": "1"} {
		expect(t, p, "SELECT COUNT(*) FROM mysql."+table+" WHERE argument = 'CREATE ROLE staff'", want)
	}
	app, err := login(ctx, p.Address(), "app", "app", "Shop", "skip-verify")
	check(t, err)
	defer app.Close()
	id, err := app.Query(ctx, "SELECT CONNECTION_ID()")
	check(t, err)
	p.Exec("CALL mysql.rds_kill(" + id[0] + ")")
	if app.Exec(ctx, "DO 1") == nil {
		t.Error("rds_kill has not ended a session")
	}

	deputy, err := login(ctx, p.Address(), "deputy", "deputy", "Shop", "skip-verify")
	check(t, err)
	defer deputy.Close()
	reset, replicas := "RESET BINARY LOGS AND GTIDS", account{replicaUser, p.Host.Peers.String()}
	if packName == "mysql8.0" {
		reset = "RESET MASTER"
	}
	refusals := []uint16{1044, 1045, 1094, 1095, 1142, 1227, 1290, 1370, 1698, 3630, 3879}
	denied := []string{
		reset, "PURGE BINARY LOGS BEFORE NOW()", "SET sql_log_bin = 0", "SET binlog_format = STATEMENT",
		"SET GLOBAL sync_binlog = 0", "SET PERSIST_ONLY sync_binlog = 0", "SET gtid_next = ANONYMOUS", "SHUTDOWN",
		"STOP REPLICA", "ALTER INSTANCE DISABLE INNODB REDO_LOG",
		"SELECT 1 INTO OUTFILE " + quote(filepath.Join(p.Host.Run, "out")),
		"LOAD DATA INFILE " + quote(filepath.Join(p.Host.Run, configFile)) + " INTO TABLE t",
		"CREATE TABLE far (n INT) DATA DIRECTORY " + quote(p.Host.Run), "CREATE TABLESPACE far",
		"INSTALL PLUGIN p SONAME 'p.so'", "INSTALL COMPONENT 'file://c'", "CREATE FUNCTION u RETURNS INT SONAME 'u.so'",
		"UNINSTALL PLUGIN rpl_semi_sync_source",
		"UPDATE mysql.user SET Super_priv = 'Y'", "DELETE FROM mysql.rds_heartbeat",
		"DROP PROCEDURE mysql.rds_check_thread",
		"DROP DATABASE sys", "GRANT INSERT ON mysql.* TO app", "GRANT FILE ON *.* TO app",
		"GRANT rdsadmin@localhost TO app",
		"GRANT `mysql.session`@localhost TO app", "GRANT PROXY ON rdsadmin@localhost TO app",
		"ALTER USER rdsadmin@localhost ACCOUNT LOCK", "RENAME USER rdsadmin@localhost TO rdsadmin",
		"SET PASSWORD FOR rdsadmin@localhost = 'x'", "REVOKE SELECT ON *.* FROM rdsadmin@localhost",
		"DROP USER " + replicas.String(),
		"CREATE DEFINER = rdsadmin@localhost PROCEDURE p() DO 1",
		"CREATE DEFINER = `mysql.session`@localhost PROCEDURE p() DO 1",
		"CREATE DEFINER = rdsadmin@localhost VIEW w AS SELECT 1", "ALTER DEFINER = rdsadmin@localhost VIEW v AS SELECT 1",
		"CREATE DEFINER = rdsadmin@localhost TRIGGER tr2 AFTER INSERT ON t FOR EACH ROW DO 1",
		"CREATE DEFINER = rdsadmin@localhost EVENT e2 ON SCHEDULE EVERY 1 DAY DO DO 1",
		"ALTER DEFINER = rdsadmin@localhost EVENT e ENABLE",
	}
	for id := range strings.FieldsSeq(p.Query("SELECT id FROM information_schema.processlist WHERE user LIKE 'rds%'")) {
		denied = append(denied, "KILL "+id, "CALL mysql.rds_kill("+id+")", "CALL mysql.rds_kill_query("+id+")")
	}
	for user, c := range map[string]enginetest.Client{"the master user": connect(t, p), "its deputy": deputy} {
		for _, statement := range denied {
			if err := c.Exec(ctx, statement); !slices.Contains(refusals, errorNumber(err)) {
				t.Errorf("%s: %s: %v, want a refusal", user, statement, err)
			}
		}
	}
	expect(t, p, "SELECT LOAD_FILE("+quote(filepath.Join(p.Host.Run, configFile))+") IS NULL", "1")
	for _, user := range [][3]string{
		{adminUser, "", "skip-verify"}, {replicaUser, replicaPassword(p.Settings.Secret), "false"},
	} {
		if c, err := login(ctx, p.Address(), user[0], user[1], "", user[2]); err == nil {
			c.Close()
			t.Errorf("%s has logged in with tls=%s", user[0], user[2])
		}
	}

	tool := func(input []byte, name string, args ...string) []byte {
		c := exec.Command(filepath.Join(p.Host.Pack, "bin", name), append([]string{"--no-defaults", "-uMaster",
			"-h" + p.Host.Listen.String(), fmt.Sprint("-P", p.Settings.Port)}, args...)...)
		var problems bytes.Buffer
		c.Env, c.Stdin, c.Stderr = []string{"MYSQL_PWD=" + password}, bytes.NewReader(input), &problems
		out, err := c.Output()
		if err != nil {
			t.Fatalf("%s: %v: %s", name, err, &problems)
		}
		return out
	}
	tool(nil, "mysqldump", "Shop")
	tool(nil, "mysqldump", "--single-transaction", "--all-databases", "--events")
	dump := tool(nil, "mysqldump", "--set-gtid-purged=OFF", "--routines", "--events", "--databases", "Shop")
	p.Exec("DROP DATABASE Shop")
	tool(dump, "mysql")
	p.Exec("INSERT INTO t SELECT 1 + MAX(n) FROM t, v")
	enginetest.Eventually(t, "the reader has the dump", func() bool {
		return r.Query("SELECT @@gtid_executed") == p.Query("SELECT @@gtid_executed")
	})
	r.Has("1 2")

	text := p.Logs() + r.Logs() + r.Query("SELECT user_password FROM mysql.slave_master_info")
	if !strings.Contains(text, "CREATE ROLE staff") {
		t.Error("the general log lacks a statement")
	}
	files, err := p.LogFiles(ctx)
	check(t, err)
	binary, err := os.ReadFile(filepath.Join(p.LogDir(), files[0].Name))
	check(t, err)
	for _, secret := range []string{password, "first' \\", p.Settings.Secret, replicaPassword(p.Settings.Secret)} {
		if strings.Contains(text+string(binary), secret) {
			t.Errorf("a log has %q", secret)
		}
	}
}
