package mysql

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"eucad/api/rds/engine"
)

// The files in Host.Run.
const (
	configFile = "my.cnf"
	socket     = "mysql.sock"
	certFile   = "tls.crt"
	keyFile    = "tls.key"
)

// The files in LogsDir.
const (
	errorLog   = "error/mysql-error.log"
	slowLog    = "slowquery/mysql-slowquery.log"
	generalLog = "general/mysql-general.log"
)

const (
	lowerCaseNames = "lower_case_table_names"
	bufferPool     = "innodb_buffer_pool_size"
)

var (
	validName = regexp.MustCompile(`^[a-z][a-z0-9_-]*$`)
	number    = regexp.MustCompile(`^-?[0-9]+(\.[0-9]+)?$`)
)

// sqlOnly are the variables that have no option.
var sqlOnly = []string{"character_set_client", "character_set_connection", "character_set_database",
	"character_set_results", "collation_connection", "collation_database"}

func (e *Engine) textLog(name string) string { return filepath.Join(e.host.Dir, engine.LogsDir, name) }

// variables returns the parameters, and the defaults that differ from MySQL's.
func variables(s engine.Settings) map[string]string {
	// The buffer pool grows in chunks of 128 MiB for each of its instances, and the guest needs some memory itself.
	poolMiB := max((s.MemoryMiB-512)*3/4, 128)
	instances := min(max(poolMiB>>10, 1), 8, max(s.CPUs, 1))
	poolMiB -= poolMiB % (128 * instances)
	all := map[string]string{
		"character_set_server":            "utf8mb4",
		"innodb_buffer_pool_instances":    strconv.Itoa(instances),
		"innodb_buffer_pool_size":         strconv.Itoa(poolMiB << 20),
		"innodb_flush_method":             "O_DIRECT",
		"innodb_log_buffer_size":          strconv.Itoa(8 << 20),
		"innodb_redo_log_capacity":        strconv.Itoa(min(max(s.MemoryMiB/8, 32), 2048) << 20),
		"local_infile":                    "1",
		"log_bin_trust_function_creators": "1",
		"max_connections":                 strconv.Itoa(min(max(s.MemoryMiB/12, 20), 16000)),
		"performance_schema":              "0",
		"sql_mode":                        "NO_ENGINE_SUBSTITUTION",
		"temptable_max_ram":               strconv.Itoa(min(max(s.MemoryMiB/16, 16), 1024) << 20),
		"time_zone":                       "UTC",
	}
	if s.CPUs <= 4 { // the threads would spin on the CPUs that the sessions need
		all["innodb_log_writer_threads"] = "0"
	}
	if s.Parameters["innodb_log_file_size"] != "" { // the capacity would override it
		delete(all, "innodb_redo_log_capacity")
	}
	maps.Copy(all, s.Parameters)
	for _, name := range []string{"log_output", "sql_mode", "tls_version"} { // the server allows no spaces in a list
		if list, ok := all[name]; ok {
			all[name] = strings.ReplaceAll(list, " ", "")
		}
	}
	delete(all, "event_scheduler") // see admit
	return all
}

// exceedsMemory reports whether a value is too large for the guest. mysqld would not fail, but thrash for a long time.
func exceedsMemory(s engine.Settings, name, value string) bool {
	size, _ := strconv.ParseUint(value, 10, 64) // mysqld refuses what is no number
	return name == bufferPool && size>>20 > uint64(s.MemoryMiB)*7/8
}

// fixedOptions returns those that no parameter changes.
func (e *Engine) fixedOptions(s engine.Settings, r record) map[string]string {
	all := map[string]string{
		"basedir": e.host.Pack, "datadir": e.data(""), "tmpdir": filepath.Join(e.host.Dir, engine.TempDir),
		"plugin_dir": filepath.Join(e.host.Pack, "lib", "plugin"), "pid_file": e.run("mysql.pid"),
		"lc_messages_dir": filepath.Join(e.host.Pack, "share", "mysql"), "log_error": e.textLog(errorLog),
		"slow_query_log_file": e.textLog(slowLog), "general_log_file": e.textLog(generalLog),
		"secure_file_priv": "NULL", "partial_revokes": "1", "persisted_globals_load": "0",

		"socket": e.run(socket), "bind_address": e.host.Listen.String(), "port": strconv.Itoa(s.Port), "mysqlx": "OFF",
		"skip_name_resolve": "1", "offline_mode": "1", "event_scheduler": "OFF",
		"ssl_cert": e.run(certFile), "ssl_key": e.run(keyFile), "auto_generate_certs": "0",
		"sha256_password_auto_generate_rsa_keys": "0", "caching_sha2_password_auto_generate_rsa_keys": "0",

		// The logs' names are relative, because the server writes them to files that are copied with the volume.
		"log_bin": binaryLog, "relay_log": relayLog, "binlog_format": "ROW", "binlog_expire_logs_seconds": "0",
		"binlog_checksum": "CRC32", "sync_binlog": "1", "innodb_flush_log_at_trx_commit": "1",
		"gtid_mode": "ON", "enforce_gtid_consistency": "ON",

		"server_id": fmt.Sprint(r.ServerID), "report_host": s.Server, "super_read_only": onOff(r.Replica),
		"skip_replica_start": "1", "replica_net_timeout": "4", "relay_log_recovery": onOff(r.Replica && !r.Acknowledged),

		"plugin_load":                          "semisync_source.so;semisync_replica.so",
		"rpl_semi_sync_source_wait_point":      "AFTER_SYNC",
		"rpl_semi_sync_source_wait_no_replica": "1",
		"rpl_semi_sync_source_timeout":         "1000000000000", // 30 years
	}
	if e.is80() { // as in 8.4, so that replicas can apply one client's commits in parallel
		all["binlog_transaction_dependency_tracking"] = "WRITESET"
	} else { // as in 8.0, for older clients
		all["mysql_native_password"] = "ON"
	}
	return all
}

func (e *Engine) writeConfig(s engine.Settings, r record, overrides map[string]string) error {
	options, fixed := variables(s), e.fixedOptions(s, r)
	if exceedsMemory(s, bufferPool, options[bufferPool]) {
		return fmt.Errorf("%s does not fit into %d MiB of memory", bufferPool, s.MemoryMiB)
	}
	options[lowerCaseNames] = cmp.Or(options[lowerCaseNames], r.LowerCase)
	options["default_time_zone"] = options["time_zone"]
	maps.DeleteFunc(options, func(name, _ string) bool { return name == "time_zone" || slices.Contains(sqlOnly, name) })
	maps.Copy(fixed, overrides)
	text := []byte("[mysqld]\n")
	for _, group := range []map[string]string{options, fixed} { // the last value of an option counts
		for _, name := range slices.Sorted(maps.Keys(group)) {
			if !validName.MatchString(name) {
				return fmt.Errorf("%q is not the name of a parameter", name)
			}
			text = fmt.Appendf(text, "%s=%s\n", name, quote(group[name]))
		}
	}
	return errors.Join(e.writeTLS(s), e.host.WriteFile(e.run(configFile), strings.NewReader(string(text))))
}

func (e *Engine) writeTLS(s engine.Settings) error {
	// With a bad pair, mysqld would start without TLS.
	if _, err := tls.X509KeyPair([]byte(s.TLSCert), []byte(s.TLSKey)); err != nil {
		return err
	}
	return errors.Join(e.host.WriteFile(e.run(certFile), strings.NewReader(s.TLSCert)),
		e.host.WriteFile(e.run(keyFile), strings.NewReader(s.TLSKey)))
}
