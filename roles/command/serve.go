package command

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"eucad/roles/config"
	"eucad/store/clock"
	"eucad/store/cloud"
)

// serveFlags are the settings of a running eucad: all there are.
func serveFlags() []cli.Flag {
	d := config.Default()
	return []cli.Flag{
		&cli.StringSliceFlag{Name: "role", Usage: "what this process does: frontend, cluster, node, or all of them"},
		&cli.StringFlag{Name: "listen", Value: d.Listen, Usage: "address of the EC2 API"},
		&cli.StringFlag{Name: "endpoint", Usage: "URL under which clients reach the API (default: from --listen)"},
		&cli.StringFlag{Name: "tls-cert", Usage: "certificate of the API, a PEM `FILE` that may change at any time " +
			"(default: one by the cloud's own CA; none on loopback)"},
		&cli.StringFlag{Name: "tls-key", Usage: "its key, a PEM `FILE`"},
		&cli.StringFlag{Name: "acme", Usage: "`URL` of an ACME directory that issues the certificate for --endpoint, and " +
			"for that calls it on port 443"},
		&cli.BoolFlag{Name: "insecure-http", Usage: "no TLS though --listen is not on loopback: whoever is on the way " +
			"reads keys and user data, and may send requests again"},
		&cli.StringFlag{Name: "region", Value: d.Region, Usage: "name of the region"},
		&cli.StringFlag{Name: "domain", Value: d.Domain, Usage: "domain of public DNS names"},
		&cli.StringFlag{Name: "public-range", Value: d.PublicRange.String(),
			Usage: "public addresses for instances, `CIDR`; \"none\" for a cloud without; on a zone's head: " +
				"addresses of the zone's own (default there: the cloud's)"},
		&cli.StringFlag{Name: "ipv6-range", Value: d.IPv6Range.String(),
			Usage: "IPv6 addresses for instances, `CIDR` of /56 or shorter, a /56 for each VPC that asks for one; " +
				"\"none\" for a cloud without"},
		&cli.StringFlag{Name: "public-interface",
			Usage: "network device to which --public-range belongs (default: only this host reaches it)"},
		&cli.StringFlag{Name: "guests-reach", Value: "all",
			Usage: "of the site's own networks: all, none, or `CIDR,…`; never the cloud's hosts, always public " +
				"addresses of instances and the internet"},
		&cli.StringFlag{Name: "hypervisor", Value: d.Hypervisor, Usage: "libvirt, or sim: pretend, without root or libvirt"},
		&cli.StringFlag{Name: "libvirt", Usage: "libvirtd's socket (default: where libvirt has it)"},
		&cli.Float64Flag{Name: "cpu-overcommit", Value: d.Overcommit.CPU, Usage: "virtual CPUs for each CPU of the host"},
		&cli.Float64Flag{Name: "memory-overcommit", Value: d.Overcommit.Memory,
			Usage: "memory for instances, for each of the host's"},
		&cli.Float64Flag{Name: "disk-overcommit", Value: d.Overcommit.Disk,
			Usage: "disk for instances, for each of the host's"},
		&cli.StringFlag{Name: "volumes", Usage: "`DIRECTORY` where a zone's head keeps its volumes, on a large disk or a " +
			"file system that other hosts reach, too; or rbd:POOL, in Ceph (default: volumes in --dir)"},
		&cli.StringFlag{Name: "objects", Usage: "`s3://BUCKET/PREFIX` of another S3 where the front end keeps large " +
			"objects and snapshots, by AWS_ENDPOINT_URL_S3, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY (default: " +
			"objects in --dir)"},
		&cli.StringFlag{Name: "policy", Value: d.Policy,
			Usage: "where instances go: spread, greedy, roundrobin, powersave, or a `FILE.star` of your own"},
		&cli.StringFlag{Name: "types", Usage: "JSON `FILE` with instance types beside EC2's own"},
		&cli.IntFlag{Name: "sim-zones", Value: d.Sim.Zones, Usage: "availability zones of the simulator"},
		&cli.IntFlag{Name: "sim-nodes", Value: d.Sim.Nodes, Usage: "simulated nodes in each zone"},
		&cli.Float64Flag{Name: "sim-speed", Value: d.Sim.Speed,
			Usage: "how fast the simulator's time passes: 60 plays an hour of deadlines, leases and losses in a minute"},
		&cli.StringFlag{Name: "peer-listen",
			Usage: "address for the cloud's other hosts (default for frontend, cluster and node: 0.0.0.0:8774; " +
				"for all: none, and then it must be this host's own)"},
		&cli.StringFlag{
			Name: "join", Usage: "`HOST:PORT` of the cloud's front end, or of the zone's head; later only if it " +
				"has moved and is not found",
		},
		&cli.StringFlag{Name: "token",
			Usage: "`FILE` with what lets this host join, once (eucad token create prints it); /dev/stdin to paste it"},
		&cli.StringFlag{Name: "regime", Value: d.Regime,
			Usage: "which hosts of a zone have the public network: edge (all), or head (only its head)"},
		&cli.StringFlag{Name: "mesh", Value: d.Mesh,
			Usage: "encrypt guests' packets between hosts (WireGuard): on, or off, for a network that is the " +
				"hosts' own; the same on all hosts"},
		&cli.DurationFlag{Name: "backup-every", Value: d.BackupEvery,
			Usage: "how often the front end makes a backup of itself, in backups in --dir; 0: never"},
		&cli.StringFlag{Name: "prices", Usage: "JSON `FILE` with what usage costs; it may change at any time"},
		&cli.IntFlag{Name: "usage-days", Value: int(d.KeepUsage / day), Usage: "for how many days usage is kept"},
		&cli.StringFlag{Name: "metrics", Usage: "`ADDRESS` where anybody, such as Prometheus, may read /metrics"},
		&cli.StringFlag{Name: "log", Value: "info", Usage: "how much to log: debug, info, warn or error"},
	}
}

const day = 24 * time.Hour

// maxOvercommit bounds what a typing error may promise.
const maxOvercommit = 1000

// settings reads the flags.
func settings(c *cli.Context) (config.Config, error) {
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
	cfg.PublicInterface = c.String("public-interface")
	cfg.Hypervisor, cfg.Libvirt = c.String("hypervisor"), c.String("libvirt")
	cfg.Policy, cfg.TypesFile = c.String("policy"), c.String("types")
	cfg.Overcommit = cloud.Overcommit{CPU: c.Float64("cpu-overcommit"), Memory: c.Float64("memory-overcommit"),
		Disk: c.Float64("disk-overcommit")}
	for _, name := range []string{"cpu-overcommit", "memory-overcommit", "disk-overcommit"} {
		if v := c.Float64(name); !(v > 0 && v <= maxOvercommit) {
			return cfg, fmt.Errorf("--%s is more than 0 and at most %d, not %g", name, maxOvercommit, v)
		}
	}
	if cfg.BackupEvery = c.Duration("backup-every"); cfg.BackupEvery < 0 {
		return cfg, fmt.Errorf("--backup-every is a time such as 1h, or 0, not %s", cfg.BackupEvery)
	}
	if days := c.Int("usage-days"); days < 1 || days > 36500 {
		return cfg, fmt.Errorf("--usage-days is from 1 to 36500, not %d", days)
	}
	cfg.KeepUsage = time.Duration(c.Int("usage-days")) * day
	cfg.Prices, cfg.Metrics = c.String("prices"), c.String("metrics")
	cfg.Volumes, cfg.Objects, cfg.PeerListen = c.String("volumes"), c.String("objects"), c.String("peer-listen")
	cfg.Join = c.String("join")
	cfg.TokenFile = c.String("token")
	cfg.Regime = c.String("regime")
	cfg.Mesh = c.String("mesh")
	cfg.Sim = config.Sim{Zones: c.Int("sim-zones"), Nodes: c.Int("sim-nodes"),
		Speed: c.Float64("sim-speed")}
	if v := cfg.Sim.Speed; !(v >= clock.MinSpeed && v <= clock.MaxSpeed) {
		return cfg, fmt.Errorf("--sim-speed is from %g to %g, not %g", clock.MinSpeed, float64(clock.MaxSpeed), v)
	}
	var err error
	if cfg.PublicRange, err = publicRange(cfg.Roles, c.String("public-range"), c.IsSet("public-range")); err != nil {
		return cfg, err
	}
	if cfg.IPv6Range, err = ipv6Range(c.String("ipv6-range")); err != nil {
		return cfg, err
	}
	if cfg.Narrow, cfg.Reach, err = guestsReach(c.String("guests-reach")); err != nil {
		return cfg, err
	}
	var level slog.Level
	if err := level.UnmarshalText([]byte(c.String("log"))); err != nil {
		return cfg, fmt.Errorf("--log is debug, info, warn or error, not %q", c.String("log"))
	}
	slog.SetDefault(slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level})))
	return cfg, nil
}

// publicRange reads --public-range as a process with these roles takes it.
func publicRange(does []string, s string, set bool) (none netip.Prefix, _ error) {
	head, remote := slices.Contains(does, "cluster"), !slices.Contains(does, "all") && !slices.Contains(does, "frontend")
	switch {
	case remote && !set:
		return none, nil // the front end says
	case remote && !head:
		return none, errors.New(
			"--public-range is for the front end, and for heads whose zone has public addresses of its own; a node is told",
		)
	case remote && s == "none":
		return none, errors.New(
			"--public-range none is for the front end; a zone has the cloud's public addresses or its own",
		)
	case s == "none":
		return none, nil
	}
	p, err := netip.ParsePrefix(s)
	if err != nil || !p.Addr().Is4() || p.Bits() > 30 {
		return none, fmt.Errorf("--public-range %s is no IPv4 range such as 198.18.0.0/16", s)
	}
	return p.Masked(), nil
}

// ipv6Range reads --ipv6-range.
func ipv6Range(s string) (none netip.Prefix, _ error) {
	if s == "none" {
		return none, nil
	}
	p, err := netip.ParsePrefix(s)
	if err != nil || !p.Addr().Is6() || p.Addr().Is4In6() || p.Bits() > 56 {
		return none, fmt.Errorf("--ipv6-range %s is no IPv6 range of /56 or shorter such as 2001:2::/48", s)
	}
	for _, taken := range []string{"::/8", "fd00:ec2::/32", "fe80::/10", "ff00::/8"} {
		if p.Overlaps(netip.MustParsePrefix(taken)) {
			return none, fmt.Errorf("--ipv6-range %s has addresses of %s, which mean something else to guests", s, taken)
		}
	}
	return p.Masked(), nil
}

// guestsReach reads --guests-reach.
func guestsReach(s string) (narrow bool, reach []netip.Prefix, err error) {
	switch s {
	case "all":
		return false, nil, nil
	case "none":
		return true, nil, nil
	}
	for part := range strings.SplitSeq(s, ",") {
		p, err := netip.ParsePrefix(strings.TrimSpace(part))
		if err != nil || !p.Addr().Is4() {
			return false, nil, fmt.Errorf("--guests-reach is all, none, or IPv4 networks such as "+
				"10.1.0.0/16,10.2.3.4/32; not %q", s)
		}
		reach = append(reach, p.Masked())
	}
	return true, reach, nil
}

func purgeCommand(p Program) *cli.Command {
	return &cli.Command{
		Name:  "purge",
		Usage: "take everything of eucad's off this host: guests with their disks, network, store (stop eucad first)",
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "yes", Usage: "yes, really: all instances, images and accounts kept here are lost"},
			&cli.StringFlag{Name: "libvirt", Usage: "libvirtd's socket (default: where libvirt has it)"},
		},
		Action: func(c *cli.Context) error {
			if !c.Bool("yes") {
				return fmt.Errorf(
					"this deletes all instances, images and accounts in %s; if that is what you want, add --yes", dir(c),
				)
			}
			cfg := config.Default()
			cfg.Dir, cfg.Libvirt = dir(c), c.String("libvirt")
			return p.Purge(c.Context, cfg)
		},
	}
}
