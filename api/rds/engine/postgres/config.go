package postgres

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"eucad/api/rds/engine"
)

// The files in Host.Run.
const (
	configFile   = "postgresql.conf"
	accessFile   = "pg_hba.conf"
	identityFile = "pg_ident.conf"
	certFile     = "server.crt"
	keyFile      = "server.key"
	secretFile   = "pgpass" // not in primary_conninfo, which the server logs and shows
)

const (
	forceSSL  = "rds.force_ssl"
	logPrefix = "%t:%r:%u@%d:[%p]:" // as in RDS
)

var parameterName = regexp.MustCompile(`^[a-z_][a-z0-9_]*(\.[a-z_][a-z0-9_]*)?$`)

func decimal[T int | int64 | uint64](n T) string { return strconv.FormatUint(uint64(n), 10) }

// defaults returns the parameters that users may override. The sizes follow RDS's formulas.
func (e *Engine) defaults(s engine.Settings) map[string]string {
	memory := int64(e.run.started.MemoryMiB) << 20
	cpus := e.run.started.CPUs
	p := map[string]string{
		"shared_buffers":            decimal(max(memory/32768, 128)),
		"effective_cache_size":      decimal(max(memory/16384, 128)),
		"maintenance_work_mem":      decimal(max(memory/63963136*1024, 65536)),
		"max_connections":           decimal(min(max(memory/9531392, 20), 5000)),
		"max_worker_processes":      decimal(max(2*cpus, 8)),
		"max_parallel_workers":      decimal(max(cpus/2, 8)),
		"max_prepared_transactions": "0",
		"max_locks_per_transaction": "64",
		"max_wal_size":              "2048",
		"shared_preload_libraries":  "pg_stat_statements",
		"timezone":                  "UTC",
		"jit":                       "off",
		"lc_monetary":               "C",
		"lc_numeric":                "C",
		"lc_time":                   "C",
		"tcp_keepalives_idle":       "300",
		"tcp_keepalives_interval":   "30",
		"tcp_keepalives_count":      "2",
		forceSSL:                    "1",

		"default_text_search_config": "pg_catalog.english",
	}
	if s.LogLimit > 0 { // only a checkpoint enforces it
		p["max_wal_size"] = decimal(min(max(s.LogLimit>>20, 32), 2048))
	}
	if engine.CompareVersions(e.version, "16") >= 0 {
		p["createrole_self_grant"] = "set,inherit" // or the master user could not give a database to a role of its making
	}
	return p
}

// fixed returns the parameters that users may not set.
func (e *Engine) fixed(s engine.Settings) map[string]string {
	p := map[string]string{
		"hba_file": e.runFile(accessFile), "ident_file": e.runFile(identityFile),
		"ssl": "on", "ssl_cert_file": e.runFile(certFile), "ssl_key_file": e.runFile(keyFile),
		"listen_addresses": "*", "port": decimal(e.run.started.Port), "unix_socket_directories": identifier(e.host.Run),
		"log_line_prefix": logPrefix, "log_timezone": "UTC", "lc_messages": "C", "log_destination": "stderr",
		"dynamic_shared_memory_type": "sysv", // guests have no /dev/shm
		"recovery_init_sync_method":  "syncfs",

		"fsync": "on", "full_page_writes": "on", "synchronous_commit": "on", "wal_level": "replica", "archive_mode": "off",
		"max_wal_senders": "24", "max_replication_slots": "24", // 15 replicas, a standby, the archive, and spares
		"max_slot_wal_keep_size": "-1", "wal_keep_size": "0", "synchronous_standby_names": "",
		"primary_conninfo": "", "primary_slot_name": "", "wal_retrieve_retry_interval": "1s",
		"wal_sender_timeout": "30s", "wal_receiver_timeout": "30s", "hot_standby": "on",
	}
	if a := e.host.Listen; a.IsValid() && !a.IsUnspecified() {
		p["listen_addresses"] = a.String()
	}
	if s.LogLimit > 0 {
		p["max_slot_wal_keep_size"] = decimal(s.LogLimit >> 20)
	}
	if s.Standby != "" {
		p["synchronous_standby_names"] = identifier(s.Standby)
	}
	if s.Source.IsValid() {
		// Channel binding makes the source prove that it knows the secret, in place of a check of its certificate.
		p["primary_conninfo"] = fmt.Sprintf("host=%s port=%d user=%s application_name=%s passfile=%s sslmode=require "+
			"channel_binding=require gssencmode=disable connect_timeout=10",
			s.Source.Addr(), s.Source.Port(), replicationRole, s.Server, e.runFile(secretFile))
		p["primary_slot_name"] = replicaSlot(s.Server)
	}
	if s.Acknowledge { // for the replicas that follow this one after a failover
		p["wal_keep_size"] = decimal(min(s.LogLimit>>22, 256))
	}
	return p
}

// parameters returns all of the server's, and those of s that it cannot be given.
func (e *Engine) parameters(s engine.Settings) (all map[string]string, rejected []string) {
	all, fixed := e.defaults(s), e.fixed(s)
	for name, value := range s.Parameters {
		_, isFixed := fixed[name]
		_, notBoolean := strconv.ParseBool(value)
		if isFixed || !parameterName.MatchString(name) || strings.HasPrefix(name, "include") ||
			strings.ContainsAny(value, "\x00\n\r") || name == forceSSL && notBoolean != nil {
			rejected = append(rejected, name)
			continue
		}
		all[name] = value
	}
	maps.Copy(all, fixed)
	maps.Copy(all, e.run.pinned)
	return all, rejected
}

// files returns the content of Host.Run.
func (e *Engine) files(s engine.Settings, parameters map[string]string) map[string]string {
	var config strings.Builder
	for _, name := range slices.Sorted(maps.Keys(parameters)) {
		fmt.Fprintf(&config, "%s = %s\n", name, literal(strings.ReplaceAll(parameters[name], `\`, `\\`)))
	}
	access := fmt.Sprintf("local %[1]s %[1]s peer map=supervisor\nhost all %[1]s,%[2]s all reject\n"+
		"host %[1]s all all reject\n", adminRole, replicationRole)
	if e.host.Peers.IsValid() {
		access += fmt.Sprintf("hostssl replication %s %s scram-sha-256\n", replicationRole, e.host.Peers.Masked())
	}
	// The method md5 uses SCRAM for all users but those who have chosen to store an MD5 hash.
	switch force, _ := strconv.ParseBool(parameters[forceSSL]); {
	case s.Open && force:
		access += "hostssl all all all md5\n"
	case s.Open:
		access += "host all all all md5\n"
	}
	return map[string]string{
		configFile: config.String(), accessFile: access, certFile: s.TLSCert, keyFile: s.TLSKey,
		identityFile: fmt.Sprintf("supervisor %s %s\n", identifier(e.supervisor), adminRole),
		secretFile:   "*:*:*:*:" + strings.NewReplacer(`\`, `\\`, `:`, `\:`).Replace(s.Secret) + "\n",
	}
}

// writeFiles writes those that the server has not loaded. The configuration names its generation.
func (e *Engine) writeFiles(files map[string]string) error {
	e.generation++
	for name, content := range files {
		loaded, ok := e.run.files[name]
		if name == configFile {
			content += fmt.Sprintf("rds.generation = %d\n", e.generation)
		} else if ok && loaded == content {
			continue
		}
		delete(e.run.files, name)
		if err := e.host.WriteFile(e.runFile(name), strings.NewReader(content)); err != nil {
			return err
		}
	}
	return nil
}
