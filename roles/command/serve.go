package command

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"eucad/net/guard"
	"eucad/roles/command/deploy"
	"eucad/roles/config"
	"eucad/roles/support"
	"eucad/store/base/clock"
	"eucad/store/base/textfile"
	"eucad/store/cloud"
)

// serveFlags are the settings of a running eucad: all there are.
func serveFlags() []cli.Flag {
	d := config.Default()
	return []cli.Flag{
		&cli.StringSliceFlag{Name: "role", Usage: "`ROLE` of this process: frontend, cluster (the head of a zone), node, " +
			"or all; separate several with commas"},
		&cli.StringFlag{Name: "listen", Value: d.Listen, Usage: "listen `ADDRESS` of the API"},
		&cli.StringFlag{Name: "endpoint", Usage: "`URL` at which clients reach the API (default: derived from --listen)"},
		&cli.StringFlag{Name: "tls-cert", Usage: "PEM `FILE` with the API's TLS certificate, reloaded when it changes " +
			"(default: issued by eucad's own CA; no TLS on loopback)"},
		&cli.StringFlag{Name: "tls-key", Usage: "PEM `FILE` with the private key for --tls-cert"},
		&cli.StringFlag{Name: "acme", Usage: "`URL` of an ACME directory that issues the certificate for --endpoint; the " +
			"CA must reach the API on port 443"},
		&cli.BoolFlag{Name: "insecure-http", Usage: "serve plain HTTP on a non-loopback address; anyone on the network " +
			"path can read keys and user data, and replay requests"},
		&cli.StringFlag{Name: "trusted-proxies", Usage: "comma-separated addresses or `CIDRS` of reverse proxies whose " +
			"X-Forwarded-For and X-Forwarded-Proto headers the API and the web console believe"},
		&cli.StringFlag{Name: "region", Value: d.Region, Usage: "`NAME` of a new cloud's region; choose the one that your " +
			"configurations use; an existing cloud keeps its own"},
		&cli.IntFlag{Name: "zones", Value: config.DefaultZones, Usage: "`NUMBER` of availability zones that a new cloud " +
			"has on the hosts of its first; for an existing cloud, see eucad zone"},
		&cli.StringFlag{Name: "domain", Value: d.Domain, Usage: "`DOMAIN` of the DNS names of instances and load balancers"},
		&cli.StringFlag{Name: "dns-listen", Usage: "listen `ADDRESS` of a head's name server, or off (default: port 53 " +
			"at the address of --public-interface, --peer-listen or --listen; 127.0.0.153:53 instead of loopback)"},
		&cli.StringFlag{Name: "public-range", Value: d.PublicRange.String(),
			Usage: "`CIDR` of public IPv4 addresses for instances, or \"none\"; on a zone's head, a range for that zone only " +
				"(default there: the cloud's range)"},
		&cli.StringFlag{Name: "ipv6-range", Value: d.IPv6Range.String(),
			Usage: "`CIDR` of IPv6 addresses for instances, /56 or larger, or \"none\"; each VPC that requests IPv6 gets a /56"},
		&cli.StringFlag{Name: "public-interface",
			Usage: "network `INTERFACE` on which --public-range is reachable (default: reachable only from this host)"},
		&cli.StringFlag{Name: "guests-reach", Value: "none",
			Usage: "site networks that tenants' instances, load balancers, subscriptions, health checks and identity " +
				"providers may reach: none, all, or `CIDR,…`; the internet and instances' public addresses are always " +
				"allowed, the cloud's hosts never"},
		&cli.StringFlag{Name: "host-routing", Usage: "`MODE` of routing between this host's own networks: on, off, or " +
			"auto to route only what it would without eucad (default: auto)"},
		&cli.StringFlag{Name: "node-cpus", Usage: "`LIST` of the CPU numbers on which this node runs instances, such as " +
			"4-15,20-31 (default: all)"},
		&cli.StringFlag{Name: "node-memory", Usage: "`SIZE` limit for the memory of this node's instances, such as 96G; " +
			"auto subtracts only huge pages and other libvirt domains, and all does not (default: auto)"},
		cpuModelFlag(),
		&cli.StringFlag{Name: "numa", Usage: "`MODE` of placing instances on this node's NUMA nodes: auto or off " +
			"(default: auto)"},
		&cli.BoolFlag{Name: "dedicated-cpus", Usage: "give this node's instances whole cores, except for the t types, " +
			"and do not overcommit its CPUs"},
		&cli.StringFlag{Name: "huge-pages", Usage: "keep the memory of this node's instances in the host's reserved huge " +
			"pages of this `SIZE`: 2M or 1G"},
		&cli.BoolFlag{Name: "nested-virtualization", Usage: "accept instances on this node that run a hypervisor"},
		&cli.StringFlag{Name: "proxy", Usage: "HTTP proxy for this host's connections to other sites, " +
			"`http://USER@HOST:PORT`; the user is optional"},
		&cli.StringFlag{Name: "proxy-password-file", Usage: "`FILE` with the password of the user in --proxy; changes " +
			"apply without a restart"},
		&cli.StringFlag{Name: "proxy-bypass", Usage: "comma-separated `LIST` of domains, addresses and CIDRs to reach " +
			"without --proxy"},
		snsReachFlag(),
		&cli.StringFlag{Name: "notify", Usage: "comma-separated `LIST` of mail addresses and URLs that get new and " +
			"resolved findings; addresses need --smtp"},
		&cli.StringFlag{Name: "smtp", Usage: "mail server for --notify and email subscriptions, `smtp://USER@HOST:PORT`, " +
			"with STARTTLS if it offers that; smtps:// starts with TLS"},
		&cli.StringFlag{Name: "smtp-from", Usage: "sender's `ADDRESS` of emails"},
		&cli.StringFlag{Name: "smtp-password-file", Usage: "`FILE` with the password of the user in --smtp; changes apply " +
			"without a restart"},
		&cli.StringFlag{Name: "hypervisor", Value: d.Hypervisor, Usage: "`DRIVER` that runs instances: libvirt, or sim for " +
			"a simulator that needs neither root nor libvirt"},
		&cli.StringFlag{Name: "libvirt", Usage: "`PATH` of libvirtd's socket (default: libvirt's standard location)"},
		pciFlag("this node"),
		&cli.Float64Flag{Name: "cpu-overcommit", Value: d.Overcommit.CPU, Usage: "`RATIO` of vCPUs to host CPUs"},
		&cli.Float64Flag{Name: "memory-overcommit", Value: d.Overcommit.Memory,
			Usage: "`RATIO` of instance memory to host memory"},
		&cli.Float64Flag{Name: "disk-overcommit", Value: d.Overcommit.Disk,
			Usage: "`RATIO` of instance disk space to host disk space"},
		&cli.StringFlag{Name: "lend-windows", Usage: "run only Spot instances on this node, and only in these weekly " +
			"`WINDOWS` of local time, such as \"Mon-Fri 19:00-07:00; Sat,Sun\""},
		&cli.DurationFlag{Name: "lend-idle", Usage: "run only Spot instances on this node, and only once its owner has " +
			"been idle for this `DURATION`, such as 15m"},
		&cli.Float64Flag{Name: "lend-load", Value: d.Lend.Load, Usage: "with --lend-idle, the owner counts as active " +
			"while programs other than guests use more than this many `CPUS`; 0 ignores the load"},
		&cli.BoolFlag{Name: "lend-batch", Usage: "run only Spot instances on this node, and only while a placeholder job " +
			"of Slurm or another batch system holds it"},
		&cli.StringFlag{Name: "lend-rebind", Usage: "with --lend-batch, the `PROGRAM` that moves --pci-devices to vfio-pci " +
			"and back; its arguments are lend or reclaim, and their addresses"},
		&cli.StringFlag{Name: "volumes", Usage: "where a zone's EBS volumes are: a `DIRECTORY` on its first head, or " +
			"rbd:POOL for Ceph, on each head and node that is to serve volumes (default: volumes in --dir)"},
		&cli.StringSliceFlag{Name: "volume-pool", Usage: "`LOCATION` of a further pool, in the form of --volumes; repeat " +
			"it for several; see eucad pool"},
		&cli.StringFlag{Name: "database", Usage: "keep the cloud in PostgreSQL instead of SQLite, " +
			"`postgres://USER@HOST,…/NAME`"},
		&cli.StringFlag{Name: "database-password-file", Usage: "`FILE` with the database's password " +
			"(default: PGPASSWORD, PGPASSFILE or ~/.pgpass)"},
		&cli.Int64Flag{Name: "database-traffic-gib", Value: d.TrafficLimit >> 30,
			Usage: "size limit of the messages database and of the telemetry database, in `GIB` each"},
		&cli.Int64Flag{Name: "database-gib", DefaultText: "unknown",
			Usage: "`GIB` that PostgreSQL's disk has for eucad's tables, to warn before it is full"},
		&cli.Int64Flag{Name: "objects-gib", DefaultText: "unknown",
			Usage: "`GIB` that the backend of --objects has for eucad, to warn before it is full"},
		&cli.StringFlag{Name: "objects", Usage: "external S3 backend for large objects and snapshots, " +
			"`s3://BUCKET/PREFIX`; set AWS_ENDPOINT_URL_S3, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for it (default: " +
			"objects in --dir)"},
		&cli.BoolFlag{Name: "unencrypted-buckets", Usage: "create S3 buckets without the default encryption AES256"},
		&cli.StringFlag{Name: "aws-names", Value: config.DefaultAWSNames, Usage: "`SCOPE` of AWS's host names that lead " +
			"to this cloud in new VPCs: off, regional or global; without it, an existing cloud keeps its last one"},
		&cli.StringFlag{Name: "policy", Value: d.Policy, Usage: policyUsage},
		&cli.StringFlag{Name: "types", Usage: "JSON `FILE` with additional instance types"},
		&cli.IntFlag{Name: "sim-zones", Value: d.Sim.Zones, Usage: "`NUMBER` of simulated availability zones"},
		&cli.IntFlag{Name: "sim-nodes", Value: d.Sim.Nodes, Usage: "`NUMBER` of simulated nodes in each zone"},
		simCPUsFlag("sim-cpus"),
		&cli.Float64Flag{Name: "sim-speed", Value: d.Sim.Speed,
			Usage: "speed `FACTOR` of the simulator's clock; at 60, an hour passes in a minute"},
		&cli.StringFlag{Name: "peer-listen",
			Usage: "listen `ADDRESS` for the cloud's other hosts (default: 0.0.0.0:8774; --role all has no default, and needs " +
				"one of this host's own addresses; with a database, its head listens 10 ports higher)"},
		&cli.StringFlag{
			Name: "join", Usage: "`HOST:PORT` of the leading front end or the zone's head; after joining, needed only if " +
				"that host moves and is not rediscovered",
		},
		&cli.StringFlag{Name: "token",
			Usage: "`FILE` with a join token from eucad token create, or /dev/stdin to paste it"},
		&cli.StringFlag{Name: "public-routing", Value: d.Regime,
			Usage: "`MODE` of public addressing: edge if all hosts of the zone are on the public network, head if only its " +
				"head is"},
		&cli.StringFlag{Name: "mesh", Value: d.Mesh,
			Usage: "`on|off`: encrypt instance traffic between hosts with WireGuard; turn it off only on a trusted network, " +
				"and on all hosts"},
		&cli.DurationFlag{Name: "backup-every", Value: d.BackupEvery,
			Usage: "`INTERVAL` between the front end's automatic backups to backups in --dir; 0 disables them " +
				"and the continuous log"},
		&cli.StringFlag{Name: "full-backup-to", Usage: "make scheduled full backups in `TARGET`: an existing " +
			"directory, s3://BUCKET/PREFIX or none"},
		&cli.DurationFlag{Name: "full-backup-every", Value: d.FullBackup.Every,
			Usage: "`INTERVAL` between full backups; eucad warns if the last one is older than twice this"},
		&cli.StringFlag{Name: "full-backup-keep", Value: d.FullBackup.Keep,
			Usage: "`RULES` for pruning --full-backup-to: counts of last, daily, weekly and monthly; all disables pruning"},
		&cli.BoolFlag{Name: "tenant-restores",
			Usage: "let tenants restore their own volumes and instances from --full-backup-to, in the console"},
		&cli.StringFlag{Name: "prices", Usage: "JSON `FILE` with prices for usage reports; changes apply without a restart"},
		&cli.StringFlag{Name: "sla", Usage: "JSON `FILE` with service-level targets; changes apply without a restart"},
		&cli.IntFlag{Name: "usage-days", Value: int(d.KeepUsage / day), Usage: "number of `DAYS` to keep usage records"},
		&cli.StringFlag{Name: "console", Usage: "listen `ADDRESS` of the web console, such as 0.0.0.0:8780; it uses TLS " +
			"by the same rules as the API"},
		&cli.StringFlag{Name: "console-url", Usage: "`URL` at which browsers reach the web console, if it has its own " +
			"host name or a proxy (default: derived from --console and --endpoint)"},
		&cli.StringFlag{Name: "serial-ssh", Usage: "listen `ADDRESS` for SSH connections to instances' serial consoles, " +
			"such as 0.0.0.0:8722; gossip takes the two ports after that of --peer-listen"},
		&cli.StringFlag{Name: "metrics", Usage: "listen `ADDRESS` for Prometheus metrics at /metrics, without " +
			"authentication"},
		&cli.StringFlag{Name: "log", Value: "info", Usage: "log `LEVEL`: debug, info, warn or error"},
	}
}

const day = 24 * time.Hour

// maxOvercommit bounds what a typing error may promise.
const maxOvercommit = 1000

// settings reads the flags, starts the log, and reports the settings that have no effect.
func settings(c *cli.Command) (config.Config, error) {
	var level slog.Level
	cfg, err := readSettings(c, &level)
	if err != nil {
		return cfg, err
	}
	slog.SetDefault(slog.New(slog.NewTextHandler(support.LogWriter(c.ErrWriter), &slog.HandlerOptions{Level: level})))
	if err := checkNames(c); err != nil {
		return cfg, err
	}
	for _, text := range append(unusedSettings(c, cfg), pastedSettings(c)...) {
		slog.Warn(text)
	}
	return cfg, nil
}

func unusedSettings(c *cli.Command, cfg config.Config) (all []string) {
	remote := len(cfg.Roles) > 0 && !slices.Contains(cfg.Roles, "all") && !slices.Contains(cfg.Roles, "frontend")
	report := func(unused bool, when string, names ...string) {
		for _, name := range names {
			if unused && c.IsSet(name) && flagText(c, name) != "" {
				all = append(all, "--"+name+" has no effect "+when)
			}
		}
	}
	report(remote, "on a head or node; set it on the front end", deploy.FrontEndOnly...)
	report(cfg.Hypervisor != "sim", "without --hypervisor sim", "sim-zones", "sim-nodes", "sim-cpus")
	report(cfg.Hypervisor == "sim", "with --hypervisor sim", "libvirt", "host-routing", "numa",
		"dedicated-cpus", "huge-pages", "nested-virtualization")
	report(cfg.Hypervisor == "sim" && cfg.Sim.CPUs == "", "in a simulated cloud without --sim-cpus", "cpu-model")
	report(slices.Equal(cfg.Roles, []string{"frontend"}) || slices.Equal(cfg.Roles, []string{"cluster"}),
		"without the role node", "pci-devices", "node-cpus", "node-memory", "cpu-model", "numa", "dedicated-cpus",
		"huge-pages", "nested-virtualization")
	report(slices.Equal(cfg.Roles, []string{"frontend"}), "on a host that is only a front end", "host-routing")
	report(cfg.Hypervisor == "sim" && slices.Contains(cfg.Roles, "all"), "in a simulated cloud",
		"node-cpus", "node-memory")
	report(cfg.Proxy == nil, "without --proxy", "proxy-bypass", "proxy-password-file")
	report(cfg.Lend.Idle == 0, "without --lend-idle", "lend-load")
	report(cfg.Lend.Batch == nil || len(cfg.PCIDevices) == 0, "without --lend-batch and --pci-devices", "lend-rebind")
	report(cfg.FullBackup.To == "", "without --full-backup-to", "full-backup-keep", "tenant-restores")
	return all
}

func readSettings(c *cli.Command, level *slog.Level) (config.Config, error) {
	cfg := config.Default()
	cfg.Roles = c.StringSlice("role")
	cfg.Dir = c.String("dir")
	cfg.Listen, cfg.Endpoint = c.String("listen"), c.String("endpoint")
	cfg.API = config.API{TLSCert: c.String("tls-cert"), TLSKey: c.String("tls-key"), ACME: c.String("acme"),
		InsecureHTTP: c.Bool("insecure-http")}
	if err := cfg.API.Check(); err != nil {
		return cfg, err
	}
	cfg.Region, cfg.Domain = c.String("region"), c.String("domain")
	cfg.Defaulted = config.Defaulted{Region: !c.IsSet("region"), Zones: !c.IsSet("zones"),
		AWSNames: !c.IsSet("aws-names")}
	if stored := config.StoredRegion(cfg.Dir); stored != "" && cfg.Defaulted.Region {
		cfg.Region = stored
	}
	if cfg.Zones = c.Int("zones"); cfg.Zones < 1 || cfg.Zones > cloud.MaxZones {
		return cfg, fmt.Errorf("--zones must be between 1 and %d, not %d", cloud.MaxZones, cfg.Zones)
	}
	cfg.PublicInterface = c.String("public-interface")
	cfg.Hypervisor, cfg.Libvirt = c.String("hypervisor"), c.String("libvirt")
	cfg.Policy, cfg.TypesFile = c.String("policy"), c.String("types")
	cfg.Overcommit = cloud.Overcommit{CPU: c.Float64("cpu-overcommit"), Memory: c.Float64("memory-overcommit"),
		Disk: c.Float64("disk-overcommit")}
	for _, name := range []string{"cpu-overcommit", "memory-overcommit", "disk-overcommit"} {
		if v := c.Float64(name); !(v > 0 && v <= maxOvercommit) {
			return cfg, fmt.Errorf("--%s must be greater than 0 and at most %d, not %g", name, maxOvercommit, v)
		}
	}
	if cfg.BackupEvery = c.Duration("backup-every"); cfg.BackupEvery < 0 {
		return cfg, fmt.Errorf("--backup-every must be a duration such as 1h, or 0, not %s", cfg.BackupEvery)
	}
	if err := readFullBackup(c, &cfg.FullBackup); err != nil {
		return cfg, err
	}
	if days := c.Int("usage-days"); days < 1 || days > 36500 {
		return cfg, fmt.Errorf("--usage-days must be between 1 and 36500, not %d", days)
	}
	cfg.KeepUsage = time.Duration(c.Int("usage-days")) * day
	cfg.Prices, cfg.Metrics = c.String("prices"), c.String("metrics")
	cfg.SLA = c.String("sla")
	cfg.PlainBuckets = c.Bool("unencrypted-buckets")
	cfg.AWSNames = c.String("aws-names")
	cfg.Console, cfg.ConsoleURL, cfg.SerialSSH = c.String("console"), c.String("console-url"), c.String("serial-ssh")
	cfg.Database, cfg.DatabasePasswordFile = c.String("database"), c.String("database-password-file")
	if gib := c.Int64("database-traffic-gib"); gib < 1 || gib > 1<<20 {
		return cfg, fmt.Errorf("--database-traffic-gib must be between 1 and %d, not %d", 1<<20, gib)
	}
	cfg.TrafficLimit = c.Int64("database-traffic-gib") << 30
	for name, size := range map[string]*int64{"database-gib": &cfg.DatabaseSize, "objects-gib": &cfg.ObjectsSize} {
		if gib := c.Int64(name); gib < 0 || gib > 1<<24 {
			return cfg, fmt.Errorf("--%s must be between 0 and %d, not %d", name, 1<<24, gib)
		}
		*size = c.Int64(name) << 30
	}
	cfg.Volumes, cfg.Objects, cfg.PeerListen = c.String("volumes"), c.String("objects"), c.String("peer-listen")
	if err := readVolumePools(c, &cfg); err != nil {
		return cfg, err
	}
	cfg.Join = c.String("join")
	cfg.TokenFile = c.String("token")
	cfg.Regime = c.String("public-routing")
	cfg.Mesh = c.String("mesh")
	cfg.Sim = config.Sim{Zones: c.Int("sim-zones"), Nodes: c.Int("sim-nodes"),
		Speed: c.Float64("sim-speed"), CPUs: c.String("sim-cpus")}
	if v := cfg.Sim.Speed; !(v >= clock.MinSpeed && v <= clock.MaxSpeed) {
		return cfg, fmt.Errorf("--sim-speed must be between %g and %g, not %g", clock.MinSpeed, float64(clock.MaxSpeed), v)
	}
	var err error
	if cfg.PublicRange, err = publicRange(cfg.Roles, c.String("public-range"), c.IsSet("public-range")); err != nil {
		return cfg, err
	}
	if cfg.TrustedProxies, err = guard.ParseProxies(c.String("trusted-proxies")); err != nil {
		return cfg, fmt.Errorf("--trusted-proxies: %w", err)
	}
	cfg.DNSListen = c.String("dns-listen")
	if err := checkDNSListen(cfg); err != nil {
		return cfg, err
	}
	if cfg.PCIDevices, err = pciDevices(c); err != nil {
		return cfg, err
	}
	if cfg.Lend, err = lendingRule(c); err != nil {
		return cfg, err
	}
	if cfg.IPv6Range, err = ipv6Range(c.String("ipv6-range")); err != nil {
		return cfg, err
	}
	if cfg.ReachAll, cfg.Reach, err = guestsReach(c.String("guests-reach")); err != nil {
		return cfg, err
	}
	if cfg.Sharing, err = readSharing(c); err != nil {
		return cfg, err
	}
	cfg.Proxy, err = readProxy(c.String, cfg.PublicRange, cfg.IPv6Range)
	if err = errors.Join(err, cfg.Proxy.CheckPassword()); err != nil {
		return cfg, err
	}
	if cfg.Notifications, err = readNotifications(c); err != nil {
		return cfg, err
	}
	if err := level.UnmarshalText([]byte(c.String("log"))); err != nil {
		return cfg, fmt.Errorf("--log must be debug, info, warn or error, not %q", c.String("log"))
	}
	if len(cfg.Roles) == 0 { // setup does not need one
		return cfg, nil
	}
	return cfg, cfg.CheckChoices()
}

// publicRange reads --public-range as a process with these roles takes it.
func publicRange(does []string, s string, set bool) (none netip.Prefix, _ error) {
	head, remote := slices.Contains(does, "cluster"), !slices.Contains(does, "all") && !slices.Contains(does, "frontend")
	switch {
	case remote && !set:
		return none, nil // the front end says
	case remote && !head:
		return none, errors.New(
			"--public-range cannot be set on a node; set it on the front end, or on the head of a zone that has its own range",
		)
	case remote && s == "none":
		return none, errors.New(
			"--public-range none can be set only on the front end; a zone uses either the cloud's range or its own",
		)
	case s == "none":
		return none, nil
	}
	p, err := netip.ParsePrefix(textfile.Trim(s))
	if err != nil || !p.Addr().Is4() || p.Bits() > 30 {
		return none, fmt.Errorf("--public-range %s is not an IPv4 range of /30 or larger, such as 198.18.0.0/16", s)
	}
	return p.Masked(), nil
}

// ipv6Range reads --ipv6-range.
func ipv6Range(s string) (none netip.Prefix, _ error) {
	if s == "none" {
		return none, nil
	}
	p, err := netip.ParsePrefix(textfile.Trim(s))
	if err != nil || !p.Addr().Is6() || p.Addr().Is4In6() || p.Bits() > 56 {
		return none, fmt.Errorf("--ipv6-range %s is not an IPv6 range of /56 or larger, such as 2001:2::/48", s)
	}
	for _, taken := range []string{"::/8", "fd00:ec2::/32", "fe80::/10", "ff00::/8"} {
		if p.Overlaps(netip.MustParsePrefix(taken)) {
			return none, fmt.Errorf("--ipv6-range %s overlaps the reserved range %s", s, taken)
		}
	}
	return p.Masked(), nil
}

// guestsReach reads --guests-reach.
func guestsReach(s string) (all bool, reach []netip.Prefix, err error) {
	switch s {
	case "all":
		return true, nil, nil
	case "none":
		return false, nil, nil
	}
	for part := range strings.SplitSeq(s, ",") {
		p, err := parseNetwork(part)
		if err != nil || !p.Addr().Is4() {
			return false, nil, fmt.Errorf("--guests-reach must be all, none, or IPv4 networks such as "+
				"10.1.0.0/16,10.2.3.4/32, not %q", s)
		}
		reach = append(reach, p.Masked())
	}
	return false, reach, nil
}
