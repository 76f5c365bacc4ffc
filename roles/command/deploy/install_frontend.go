package deploy

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"eucad/api/admin"
	"eucad/roles/config"
)

var (
	// inherited are the settings that a further front end takes from this one, unless the operator sets them.
	inherited = append([]string{"database-password-file", "domain", "endpoint", "guests-reach", "insecure-http",
		"ipv6-range", "listen", "metrics", "public-interface", "public-range", "public-routing", "region",
		"volumes", "proxy", "proxy-bypass", "proxy-password-file"},
		FrontEndOnly...)

	listenSettings = []string{"console", "listen", "metrics", "serial-ssh"}
	fileSettings   = []string{"database-password-file", "policy", "prices", "sla", "smtp-password-file", "tls-cert",
		"tls-key", "types", "proxy-password-file"}
	fileVariables = []string{"AWS_BACKUP_CA_BUNDLE", "AWS_CA_BUNDLE", "PGPASSFILE", "PGSSLCERT", "PGSSLKEY",
		"PGSSLROOTCERT"}
	fileParameters = []string{"passfile", "sslcert", "sslkey", "sslrootcert"} // of the database's URL
)

// A template is what a further front end copies from this one.
type template struct {
	settings    map[string]string
	files       []string // absolute paths, the same on both hosts
	environment string   // the lines of the service's file that say how to reach the database and --objects
}

// readTemplate returns what a target copies from the service with the settings conf, in the state directory dir.
func readTemplate(conf Conf, dir string, t Target) (template, error) {
	database := config.Config{Dir: dir, Database: conf.Get(Variable("database")),
		DatabasePasswordFile: conf.Get(Variable("database-password-file"))}
	if err := database.ResolveDatabase(); err != nil {
		return template{}, err
	}
	if database.DatabasePasswordFile != "" {
		conf = conf.With(Variable("database-password-file"), database.DatabasePasswordFile)
	}
	if stored := config.StoredRegion(dir); stored != "" && !conf.Has(Variable("region")) {
		conf = conf.With(Variable("region"), stored) // it may be the default of an earlier release
	}
	out := template{settings: map[string]string{}}
	for _, name := range inherited {
		if _, set := t.Settings[name]; set || !conf.Has(Variable(name)) {
			continue
		}
		value := conf.Get(Variable(name))
		switch {
		case slices.Contains(listenSettings, name):
			value = onAllAddresses(value)
		case slices.Contains(fileSettings, name):
			out.files = append(out.files, value)
		}
		if value != "" || slices.Contains(listenSettings, name) { // an empty address turns a console off
			out.settings[name] = value
		}
	}
	out.inheritCephPools(conf, t)
	for _, name := range []string{"console", "serial-ssh"} { // or eucad setup would turn them on
		if _, set := t.Settings[name]; !set && !conf.Has(Variable(name)) {
			out.settings[name] = ""
		}
	}
	for line := range strings.Lines(string(conf)) {
		if line = strings.TrimSpace(line); strings.HasPrefix(line, "AWS_") || strings.HasPrefix(line, "PG") {
			out.environment += line + "\n"
		}
	}
	for _, variable := range fileVariables {
		out.files = append(out.files, conf.Get(variable))
	}
	_, query, _ := strings.Cut(database.Database, "?")
	parameters, _ := url.ParseQuery(query) // this front end uses the URL
	for _, name := range fileParameters {
		out.files = append(out.files, parameters.Get(name))
	}
	out.files = slices.DeleteFunc(out.files, func(path string) bool { return !filepath.IsAbs(path) })
	return out, nil
}

// inheritCephPools passes on those of several pools that are in Ceph. Directories stay with this host.
func (out template) inheritCephPools(conf Conf, t Target) {
	further := conf.Get(Variable("volume-pool"))
	pools := slices.DeleteFunc(strings.Split(conf.Get(Variable("volumes"))+","+further, ","),
		func(location string) bool { return !strings.HasPrefix(location, "rbd:") })
	if _, set := t.Settings["volumes"]; !set && further != "" && len(pools) > 0 {
		out.settings["volumes"], out.settings["volume-pool"] = pools[0], strings.Join(pools[1:], ",")
	}
}

// onAllAddresses replaces one of this host's own addresses, which another host does not have.
func onAllAddresses(listen string) string {
	host, port, err := net.SplitHostPort(listen)
	addr, _ := netip.ParseAddr(host)
	if err != nil || host == "" || host == "localhost" || addr.IsLoopback() || addr.IsUnspecified() {
		return listen
	}
	return net.JoinHostPort("0.0.0.0", port)
}

// copyTemplate gives a target this front end's files and secrets, which travel on standard input, and adds this
// front end's settings to its own.
func (in *installation) copyTemplate(ctx context.Context, j *job, t *Target) error {
	from, err := readTemplate(in.conf, in.Dir, *t)
	if err != nil {
		return err
	}
	for _, path := range from.files {
		b, err := os.ReadFile(path)
		if err != nil {
			return fmt.Errorf("copy a file of this front end: %w", err)
		}
		if _, err := j.run(ctx, bytes.NewReader(b), "place", path); err != nil {
			return err
		}
	}
	maps.Copy(from.settings, t.Settings)
	t.Settings = from.settings
	_, err = j.run(ctx, strings.NewReader(from.environment), "environment")
	return err
}

// checkFrontEnd returns why the cloud cannot take a further front end.
func (in *installation) checkFrontEnd(c admin.Cloud, t Target) error {
	switch {
	case !c.Shared:
		return problemf("eucad database migrate", "a second front end needs PostgreSQL, but the store is in SQLite")
	case in.conf.Get(Variable("objects")) == "":
		return problemf("eucad setup --objects s3://BUCKET/PREFIX",
			"a second front end needs --objects, but %s does not set it", ConfFile)
	case t.Zone != "" && (!t.has("node") || t.Zone != in.ownZone()):
		return problemf("omit --zone", "front ends have no zone, and --role all always joins %s", in.ownZone())
	}
	return nil
}

// ownZone is the zone of every --role all host.
func (in *installation) ownZone() string {
	return cmp.Or(in.conf.Get(Variable("region")), config.StoredRegion(in.Dir), config.DefaultRegion) + "a"
}
