package mysql

import (
	"cmp"
	"crypto/tls"
	"encoding/pem"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"eucad/api/rds/engine"
	"eucad/api/rds/engine/enginetest"
	"eucad/api/rds/parameter"
)

func TestVariablesFitMemory(t *testing.T) {
	for memory, want := range map[int]int{512: 128, 1024: 384, 2048: 1152, 4096: 2560, 16384: 11776} {
		got := variables(engine.Settings{CPUs: 2, MemoryMiB: memory})["innodb_buffer_pool_size"]
		if got != strconv.Itoa(want<<20) {
			t.Errorf("with %d MiB, the buffer pool has %s bytes, want %d MiB", memory, got, want)
		}
	}
}

func testParameterTable(t *testing.T, suite enginetest.Suite) {
	p, ctx := suite.Primary(t), t.Context()
	fixed := p.Engine.(*Engine).fixedOptions(p.Settings, record{})
	all := map[string]string{}
	for _, d := range parameter.List("mysql", packName) {
		if d.Name == "skip-character-set-client-handshake" {
			all[d.Name] = d.Default
			continue
		}
		name := strings.ReplaceAll(d.Name, "-", "_")
		value, err := admin(p).value(ctx, "@@GLOBAL."+name, "")
		if err != nil {
			t.Errorf("%s: %v", d.Name, err)
			continue
		}
		if d.Type == "float" {
			value = strings.TrimSuffix(value, ".000000")
		}
		if !strings.EqualFold(cmp.Or(d.Default, value), value) || d.Check(value) != nil {
			t.Errorf("%s is %q, but the table has %q of %q", d.Name, value, d.Default, d.Allowed)
		}
		if fixed[name] != "" && fixed[name] != d.Allowed && name != "event_scheduler" {
			t.Errorf("%s is always %s, but the table allows %s", d.Name, fixed[name], d.Allowed)
		}
		err = admin(p).exec(ctx, "SET GLOBAL "+name+" = @@GLOBAL."+name)
		if static := errorNumber(err) == errStaticVariable; static && !d.Static || err != nil && !static {
			t.Errorf("%s cannot be set: %v", d.Name, err)
		}
		all[d.Name] = value
	}
	p.Settings.Parameters = all
	p.Apply()
	check(t, p.Stop(ctx))
	p.Open()
	p.Settings.Parameters = nil
	p.Apply()
}

func testFirstStart(t *testing.T, suite enginetest.Suite) {
	other, ctx := suite.Primary(t), t.Context()
	e, err := New(enginetest.NewHost(t, suite.Pack))
	check(t, err)
	defer e.Kill()
	s := other.Settings
	s.Open, s.Password, s.Standby, s.MasterUser, s.Database = false, "password", "absent", "o'd`d", "My`Shop"
	s.Parameters = map[string]string{lowerCaseNames: "1", "time_zone": "Europe/Paris", "character_set_server": "latin1",
		"collation_server": "latin1_bin", "character_set_results": "utf8mb4", "init_connect": `SET @a = "#'\\"`}
	start := time.Now()
	check(t, e.Create(ctx))
	check(t, e.Start(ctx, s))
	s.Open = true
	_, err = e.Configure(ctx, s)
	check(t, err)
	t.Logf("ready after %s", time.Since(start))
	show := func(query, want string) {
		t.Helper()
		to := netip.AddrPortFrom(e.host.Listen, uint16(s.Port))
		c, err := login(ctx, to, s.MasterUser, "password", "MY`SHOP", "false")
		check(t, err)
		defer c.Close()
		if got, err := c.Query(ctx, "SELECT CONCAT_WS(' ', "+query+")"); err != nil || got[0] != want {
			t.Errorf("%s = %q, %v, want %q", query, got, err, want)
		}
	}
	const query = "@@lower_case_table_names, FROM_UNIXTIME(1815000000), @@collation_server, @a"
	show(query, `1 2027-07-08 00:40:00 latin1_bin #'\`)
	s.Parameters = nil
	_, err = e.Configure(ctx, s)
	check(t, err)
	show(query, "1 2027-07-07 22:40:00 utf8mb4_0900_ai_ci")

	for _, name := range []string{"auto.cnf", "private_key.pem", recordFile} {
		ours, err := os.ReadFile(e.data(name))
		check(t, err)
		if theirs, _ := os.ReadFile(filepath.Join(other.LogDir(), name)); slices.Equal(ours, theirs) {
			t.Errorf("two databases have the same %s", name)
		}
	}

	e.Kill()
	s.Open, s.Parameters = false, map[string]string{lowerCaseNames: "0"}
	if err := e.Start(ctx, s); err == nil || !strings.Contains(err.Error(), lowerCaseNames) {
		t.Errorf("Start with another %s returned %v", lowerCaseNames, err)
	}
	s.Parameters = nil
	check(t, e.Start(ctx, s))
}

func testHostileParameters(t *testing.T, suite enginetest.Suite) {
	p, ctx := suite.Primary(t), t.Context()
	p.Settings.Parameters = map[string]string{"autocommit": "0", "sql_mode": "ANSI, NO_BACKSLASH_ESCAPES",
		"wait_timeout":       "1",
		"max_execution_time": "1", "max_user_connections": "1", "max_connections": "10", "init_connect": "nonsense",
		"require_secure_transport": "1", "character_set_results": "ascii", "sql_require_primary_key": "1"}
	check(t, p.Stop(ctx))
	p.Open()
	standby := p.Replica("standby", true)
	p.Settings.Standby, p.Settings.Password = "standby", `a 'new' \password`
	p.Apply()
	p.Await("in sync", func(s engine.State) bool { return s.StandbyHasAll })

	for _, name := range []string{"max_user_connections", "init_connect", "wait_timeout", "autocommit"} {
		delete(p.Settings.Parameters, name)
	}
	p.Apply()
	blocked := connect(t, p)
	for {
		c, err := p.Login()
		if err != nil {
			if errorNumber(err) != 1040 {
				t.Fatal(err)
			}
			break
		}
		defer c.Close()
	}

	// This commit holds the lock of all accounts while it waits.
	standby.Kill()
	result := make(chan error, 1)
	go func() { result <- blocked.Exec(ctx, "CREATE USER late") }()
	p.Await("waiting", func(s engine.State) bool { return s.Waiting })
	_, err := p.LogFiles(ctx)
	check(t, err)
	p.Settings.Standby = ""
	p.Apply()
	check(t, <-result)

	p.Settings.TLSCert, p.Settings.TLSKey = enginetest.Certificate(t)
	standby.Open()
	standby.Settings.TLSCert, standby.Settings.TLSKey = p.Settings.TLSCert, p.Settings.TLSKey
	delete(p.Settings.Parameters, "max_connections")
	for _, s := range []*enginetest.Server{p, standby} {
		s.Apply()
		var got string
		check(t, mysql.RegisterTLSConfig("record", &tls.Config{InsecureSkipVerify: true,
			VerifyConnection: func(c tls.ConnectionState) error {
				got = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.PeerCertificates[0].Raw}))
				return nil
			}}))
		if _, err := login(ctx, s.Address(), "nobody", "", "", "record"); got != p.Settings.TLSCert {
			t.Errorf("%s has not the new certificate: %v", s.Settings.Server, err)
		}
	}
}
