package postgres

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

func TestParameterTable(t *testing.T) {
	tier.Require(t, tier.Databases)
	p := suite(t).Primary(t)
	table, err := os.ReadFile("../../parameter/postgres.txt")
	check(t, err)
	// A user's session has the defaults, unlike the supervisor's.
	p.Settings.Parameters = map[string]string{"shared_preload_libraries": "auto_explain,pg_prewarm,pg_stat_statements"}
	check(t, p.Stop(t.Context()))
	p.Open()
	settings := map[string][]string{}
	c, err := p.Login()
	check(t, err)
	defer c.Close()
	rows, err := readRows(c.(client).PgConn.Exec(t.Context(), `SELECT lower(name), vartype, context, reset_val,
		min_val || '-' || max_val, array_to_string(enumvals, ',') FROM pg_settings`))
	check(t, err)
	for _, row := range rows {
		settings[row[0]] = row
	}

	fixed, defaults := p.Engine.(*Engine).fixed(p.Settings), map[string]string{}
	for line := range strings.Lines(string(table)) {
		f := strings.Split(strings.TrimSuffix(line, "\n")+"\t\t\t\t\t", "\t")
		name, versions, kind, apply, allowed, initial := f[0], f[1], f[2], f[3], f[4], f[5]
		if name[0] == '#' || versions != "*" && !strings.Contains(versions, p.Version()[:2]) {
			continue
		}
		if initial != "" && !strings.Contains(initial, "{") {
			defaults[name] = initial
		}
		s, known := settings[name]
		if _, isFixed := fixed[name]; isFixed || known == strings.HasPrefix(name, "rds.") {
			t.Errorf("%s: fixed is %t, known is %t", name, isFixed, known)
		}
		if !known || name == "log_connections" || name == "shared_preload_libraries" { // their types differ on purpose
			continue
		}
		kinds := map[string]string{"bool": "boolean", "real": "float", "integer": "integer", "enum": "string"}
		if want, ok := kinds[s[1]]; ok && kind != want || (apply == "static") != (s[2] == "postmaster") {
			t.Errorf("%s is %s and %s, but the server says %q", name, kind, apply, s)
		}
		if s[4] != "" && allowed != s[4] && name != "max_connections" {
			t.Errorf("%s allows %s, want %s", name, allowed, s[4])
		}
		for value := range strings.SplitSeq(allowed, ",") {
			_, notNumber := strconv.Atoi(value)
			if s[1] == "enum" && notNumber != nil && !slices.Contains(strings.Split(s[5], ","), value) {
				t.Errorf("%s allows %s, but the server only %s", name, value, s[5])
			}
		}
		if s[1] == "bool" {
			initial = map[string]string{"0": "off", "1": "on"}[initial]
		}
		if defaults[name] != "" && initial != s[3] {
			t.Errorf("%s has the default %q, want %q", name, initial, s[3])
		}
	}
	p.Settings.Parameters = defaults
	p.Apply()
}

func TestParametersThatNeedARestart(t *testing.T) {
	tier.Require(t, tier.Databases)
	p := suite(t).Primary(t)
	p.Settings.Parameters = map[string]string{
		"max_connections": "77", "search_path": `'a\', b`, "wal_buffers": "many", "fsync": "off", "include": "/etc/passwd",
		"timezone": "UTC'\nfsync = 'off", forceSSL: "perhaps",
	}
	rejected, err := p.Configure(t.Context(), p.Settings)
	check(t, err)
	if want := []string{"fsync", "include", forceSSL, "timezone", "wal_buffers"}; !slices.Equal(rejected, want) {
		t.Fatalf("rejected %q, want %q", rejected, want)
	}
	const show = "SELECT setting FROM pg_settings WHERE name IN ('fsync', 'max_connections', 'search_path') ORDER BY name"
	if got, want := p.Query(show), `on 56 'a\', b`; got != want {
		t.Errorf("before the restart: %s, want %s", got, want)
	}
	for _, name := range rejected {
		delete(p.Settings.Parameters, name)
	}
	check(t, p.Stop(t.Context()))
	p.Open()
	if got, want := p.Query(show), `on 77 'a\', b`; got != want {
		t.Errorf("after the restart: %s, want %s", got, want)
	}
}
