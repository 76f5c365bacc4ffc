// Package config holds the settings of a process of eucad, which the command
// line fills in and every role reads.
package config

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"slices"
	"strings"
	"time"

	"eucad/net/outbound"
	"eucad/roles/node/lend"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
)

// A Config says what to play and how. Default has what may be left out.
type Config struct {
	Roles []string // frontend, cluster, node; or all
	Dir   string   // state of this host

	cloud.Site        // of a front end; on a zone's head PublicRange is that of the zone, if it brings one
	Listen     string // address of the EC2 API
	API
	Zones     int    // that a new cloud has; those without a cluster are aliases of the first
	TypesFile string // instance types beside EC2's; "" adds none
	Policy    string // of placement; see store/cloud/place

	// Objects is s3://BUCKET/PREFIX of another S3, which has the bytes of large objects and of
	// snapshots; "" for a directory in Dir. AWS's variables say where it is, and the keys.
	Objects string

	PlainBuckets bool // new buckets have no default encryption

	AWSNames string // the default for new VPCs, one of cloud.AWSNamesScopes; "" is off

	Defaulted Defaulted

	// Database is the URL of the PostgreSQL database that holds the cloud; "" for SQLite in Dir. See ResolveDatabase.
	Database             string
	DatabasePasswordFile string // "": PostgreSQL's environment variables give the password
	TrafficLimit         int64  // bytes that each of the messages and telemetry databases may hold

	// DatabaseSize and ObjectsSize are the bytes that PostgreSQL and the external S3 backend can hold, which they do not
	// report. They are 0 if unknown, and cause only warnings.
	DatabaseSize, ObjectsSize int64

	BackupEvery time.Duration // after which a front end makes another backup of itself; 0 makes none
	FullBackup  FullBackup

	Prices    string        // file of usage.Prices, read whenever it is needed; "": nothing costs
	KeepUsage time.Duration // for how long

	SLA string // file of sla.Targets, read whenever it is needed; "": the default targets

	Console    string // listen address of the web console; "" for none
	ConsoleURL string // at which browsers reach it; "": derived from Console and Endpoint
	SerialSSH  string // listen address of the SSH server for serial consoles; "" for none

	Metrics string // address where Prometheus reads them; "": only eucad metrics does

	Notifications Notifications

	Given map[string]string `json:"-"` // the options that were set, by their variables, for eucad report

	Manual fs.FS `json:"-"` // what the web console serves as the manual; package main embeds it

	Proxy *outbound.Proxy `json:"-"` // for connections to other sites; nil for none

	Host
	Sim Sim
}

// ErrTokenAsArgument refuses a join token in place of the name of its file.
var ErrTokenAsArgument = errors.New("--token takes a file, because other users of this host can see a command line: " +
	"use --token FILE, or --token /dev/stdin")

// CheckChoices refuses an unknown role, regime, mesh or hypervisor.
func (c Config) CheckChoices() error {
	if c.Regime != "edge" && c.Regime != "head" {
		return fmt.Errorf("--public-routing (--regime) must be edge or head, not %q", c.Regime)
	}
	if c.AWSNames != "" && !slices.Contains(cloud.AWSNamesScopes, c.AWSNames) {
		return fmt.Errorf("--aws-names must be off, regional or global, not %q", c.AWSNames)
	}
	if c.Mesh != "on" && c.Mesh != "off" {
		return fmt.Errorf("--mesh must be on or off, not %q", c.Mesh)
	}
	if c.Sim.Speed != 0 && c.Sim.Speed != 1 && (c.Hypervisor != "sim" || strings.Join(c.Roles, ",") != "all") {
		return errors.New("--sim-speed needs --role all --hypervisor sim: real guests run in real time")
	}
	if c.Hypervisor != "libvirt" && c.Hypervisor != "sim" {
		return fmt.Errorf("--hypervisor must be libvirt or sim, not %q", c.Hypervisor)
	}
	switch roles := strings.Join(c.Roles, ","); roles {
	case "all", "frontend", "node", "cluster", "cluster,node", "node,cluster":
	default:
		return fmt.Errorf("--role must be all, frontend, cluster, node, or cluster,node, not %s", roles)
	}
	return nil
}

// An API says how clients know the EC2 API. Without any of it that is by the cloud's
// own CA, or not at all where the API listens on loopback.
type API struct {
	TLSCert, TLSKey string // files with its certificate and key, in PEM
	ACME            string // URL of the directory of who issues a certificate for Endpoint
	InsecureHTTP    bool   // no TLS, whoever listens on the way

	TrustedProxies []netip.Prefix // may state the address and the transport of their clients
}

// Check says what does not go together.
func (a API) Check() error {
	switch {
	case (a.TLSCert == "") != (a.TLSKey == ""):
		return errors.New("--tls-cert and --tls-key must be given together")
	case a.TLSCert != "" && a.ACME != "":
		return errors.New("--tls-cert cannot be combined with --acme")
	case a.InsecureHTTP && (a.TLSCert != "" || a.ACME != ""):
		return errors.New("--insecure-http cannot be combined with --tls-cert or --acme")
	}
	return nil
}

// A Host says how this machine is a member of the cloud.
type Host struct {
	PublicInterface string // device of the network of public addresses; "" makes it host-only

	// The site's own networks are closed to tenants, but for Reach. ReachAll opens them; see outbound.Reach.
	ReachAll bool
	Reach    []netip.Prefix

	Sharing Sharing

	Hypervisor string // "libvirt" or "sim"
	Libvirt    string // libvirtd's socket; "" finds it
	Overcommit cloud.Overcommit
	PCIDevices []cloud.NodeDevice
	Lend       lend.Rule // when a workstation is lent

	Volumes    string // directory of the volumes of a zone's head, or rbd:POOL; "" for one in Dir
	PeerListen string // address for other hosts of the cloud; "" on a front end takes none
	Join       string // host:port of the front end, or of the zone's head
	TokenFile  string // has what lets this host join, once
	Zone       string // of the token; "" believes it
	Mesh       string // on: guests' packets between hosts are encrypted; off: they are not
	Regime     string // of the zone's public addresses: edge or head

	VolumePools []string // further pools, in the form of Volumes
	DNSListen   string   // address of a head's name server; "" chooses one, and "off" serves none
}

// A Sim says what a simulated cloud is made of.
type Sim struct {
	Zones int
	Nodes int // in each zone

	CPUs string // the models that a zone's nodes have in turn, separated by commas; without any, they report no CPU

	// Speed is how fast the cloud's time passes: 60 plays an hour in a minute.
	// 0 is 1. See clock.Scaled for its bounds.
	Speed float64
}

// Version is the release that this source will become. Raise it right after each release, because eucad upgrade skips
// hosts that report it already. scripts/package may set another.
var Version = "0.12.0"

// Default returns the settings that work without being told.
func Default() Config {
	return Config{
		Dir: "/var/lib/eucad",
		Site: cloud.Site{
			Region:      DefaultRegion,
			Domain:      "eucad.internal",
			PublicRange: netip.MustParsePrefix("198.18.0.0/16"), // RFC 2544: not in use at any site
			IPv6Range:   netip.MustParsePrefix("2001:2::/48"),   // RFC 5180: the same
		},
		Listen: "127.0.0.1:8773", // 8773 is the port Eucalyptus had
		Policy: place.DefaultPolicy.Name(),

		BackupEvery:  time.Hour,
		TrafficLimit: 16 << 30,
		FullBackup:   FullBackup{Every: 24 * time.Hour, Keep: "daily=7,weekly=4,monthly=12"},
		KeepUsage:    400 * 24 * time.Hour, // a year, and the same month of the one before
		Host: Host{
			Hypervisor: "libvirt",
			Overcommit: cloud.Overcommit{CPU: 4, Memory: 1, Disk: 1},
			Lend:       lend.Rule{Load: 0.5},
			Regime:     "edge",
			Mesh:       "on",
		},
		Sim: Sim{Zones: 1, Nodes: 1, Speed: 1},
	}
}
