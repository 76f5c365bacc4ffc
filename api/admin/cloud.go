package admin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"net/netip"
	"slices"

	"golang.org/x/sync/errgroup"

	"eucad/store"
	"eucad/store/module/ec2"
)

// Terms are what a host must know of a cloud to join it.
type Terms struct {
	FrontEnd string // its name
	Version  string // of its eucad
	Address  string // where it listens for hosts; may be 0.0.0.0:PORT
	CA       []byte // by which the cloud is known, in DER
	Mesh     string // on or off
	Shared   bool   // the store is in PostgreSQL, so there may be several front ends; FrontEnd is the leader

	FormerCAs [][]byte `json:",omitempty"` // a host that was stopped during a replacement still has one

	Reserved    []netip.Prefix // that eucad takes on every host
	PublicRange netip.Prefix
}

// A Cloud is its hosts, and how to become one.
type Cloud struct {
	Terms
	Hosts []Host // by name; the front end is one only if it has another role
}

// A Host is a node, a head of a zone, or both.
type Host struct {
	Name, Zone, Address, Version string
	Node, Head                   bool
	Gateway                      bool   // the head that has NAT gateways, and in the regime head public addresses
	Kind                         string // of a node's hypervisor
	MemoryMiB                    int    // that a node has for guests
	Lost, Off                    bool
	Volumes                      int // of a head that is its zone's only volume server

	Diskless bool `json:",omitempty"` // it joined with a reusable token
}

// UpdateBootImage is how a diskless node gets another version.
const UpdateBootImage = "put the cloud's version of eucad into the node's boot image, then drain and reboot the node"

// cloud answers GET /cloud; Volumes are counted with volumes=true.
func (s *Server) cloud(r *http.Request) (Cloud, error) {
	return s.readCloud(r.Context(), r.FormValue("volumes") == "true")
}

func (s *Server) readCloud(ctx context.Context, countVolumes bool) (c Cloud, err error) {
	h, err := s.hosts()
	if err != nil {
		return c, err
	}
	hosts := map[string]Host{}
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		nodes, err := ec2.Nodes.All(ctx, rx)
		if err != nil {
			return err
		}
		diskless, err := ec2.DisklessNodes(ctx, rx)
		if err != nil {
			return err
		}
		for _, n := range nodes {
			hosts[n.Name] = Host{Name: n.Name, Zone: n.Zone, Address: n.Net.Addr, Version: n.Version, Node: true, Kind: n.Kind,
				MemoryMiB: n.MemoryMiB, Lost: n.Lost, Off: n.IsOff(), Diskless: diskless[n.Name]}
		}
		var volumes map[string]int64
		if countVolumes {
			if volumes, err = ec2.VolumesByZone(ctx, rx); err != nil {
				return err
			}
		}
		clusters, err := ec2.Clusters.All(ctx, rx)
		for _, k := range clusters {
			for _, head := range k.Heads {
				h := cmp.Or(hosts[head.Name], Host{Name: head.Name, Zone: k.Zone, Address: head.Net.Addr, Version: head.Version})
				if h.Head, h.Gateway = true, head.Name == k.Head; slices.Equal(k.Pool().Servers, []string{h.Name}) {
					h.Volumes = int(volumes[k.Zone])
				} else if countVolumes {
					if h.Volumes, err = ec2.CountConfined(ctx, rx, k.Zone, h.Name); err != nil {
						return err
					}
				}
				hosts[head.Name] = h
			}
		}
		return err
	})
	byName := func(a, b Host) int { return cmp.Compare(a.Name, b.Name) }
	return Cloud{h.Terms(), slices.SortedFunc(maps.Values(hosts), byName)}, err
}

// checkCloud returns the findings of the other hosts, and the single points of failure.
func (s *Server) checkCloud(ctx context.Context) ([]Finding, error) {
	hosts, hostsErr := s.checkOtherHosts(ctx)
	single, err := s.SinglePoints(ctx)
	certificates, certificatesErr := s.checkCertificates(ctx)
	keys, keysErr := s.checkImageKeys(ctx)
	types, typesErr := s.checkMachineTypes(ctx)
	groups, groupsErr := s.checkMigrationGroups(ctx)
	tokens, tokensErr := s.checkReusableTokens(ctx)
	packs, packsErr := s.checkPacks(ctx)
	databases, databasesErr := s.checkDatabases(ctx)
	return slices.Concat(hosts, single, certificates, keys, types, groups, tokens, packs, databases),
		errors.Join(hostsErr, err, certificatesErr, keysErr, typesErr, groupsErr, tokensErr, packsErr, databasesErr)
}

// checkOtherHosts returns what all other hosts say of themselves.
func (s *Server) checkOtherHosts(ctx context.Context) ([]Finding, error) {
	if s.Hosts == nil {
		return nil, nil
	}
	c, err := s.readCloud(ctx, false)
	found := make([][]Finding, len(c.Hosts))
	var g errgroup.Group
	g.SetLimit(64)
	for n, h := range c.Hosts {
		if h.Name != c.FrontEnd {
			g.Go(func() error {
				found[n] = s.doctor(ctx, h, c.Version)
				return nil
			})
		}
	}
	err = cmp.Or(g.Wait(), err)
	return slices.Concat(found...), err
}

func (s *Server) doctor(ctx context.Context, h Host, version string) []Finding {
	if h.Off && !h.Head {
		return []Finding{{Host: h.Name, OK: true, What: "is a closed batch node that is switched off or unreachable"}}
	}
	ctx, cancel := context.WithTimeout(ctx, hostTime)
	defer cancel()
	found, err := s.Hosts.Doctor(ctx, h)
	if err != nil {
		found = []Finding{hostFinding(h.Name, "does not answer: "+err.Error())}
	}
	if h.Version != version {
		fix := "eucad upgrade"
		if h.Diskless {
			fix = UpdateBootImage
		}
		found = append(found, Finding{What: "has eucad " + h.Version + ", but the front end has " + version, Fix: fix})
	}
	for n := range found {
		found[n].Host = h.Name
	}
	return found
}
