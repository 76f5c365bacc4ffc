package store

import (
	"context"
	"slices"
	"strings"

	"eucad/store/cloud"
)

// A Kind names a table, and its lines in the change feed.
type Kind string

// The kinds of rows. A tag counts as a change of its own kind, with the id of
// the resource that has it.
const (
	KindAccount         Kind = "account"
	KindAccessKey       Kind = "access_key"
	KindAcl             Kind = "acl"
	KindAddress         Kind = "address"
	KindCluster         Kind = "cluster"
	KindDhcpOptions     Kind = "dhcp_options"
	KindEgressGateway   Kind = "egress_gateway"
	KindEndpoint        Kind = "vpc_endpoint"
	KindFlowLog         Kind = "flow_log"
	KindGateway         Kind = "gateway"
	KindGroup           Kind = "security_group"
	KindImage           Kind = "image"
	KindInstance        Kind = "instance"
	KindInterface       Kind = "interface"
	KindJoinToken       Kind = "join_token"
	KindKeyPair         Kind = "key_pair"
	KindNatGateway      Kind = "nat_gateway"
	KindPeering         Kind = "peering"
	KindNode            Kind = "node"
	KindPlacementGroup  Kind = "placement_group"
	KindPrefixList      Kind = "prefix_list"
	KindRootReplacement Kind = "root_replacement"
	KindRouteTable      Kind = "route_table"
	KindSiteAssociation Kind = "site_association"
	KindSiteGrant       Kind = "site_grant"
	KindSiteNetwork     Kind = "site_network"
	KindSnapshot        Kind = "snapshot"
	KindStray           Kind = "stray"
	KindSubnet          Kind = "subnet"
	KindTag             Kind = "tag"
	KindTemplate        Kind = "launch_template"
	KindTemplateVersion Kind = "launch_template_version"
	KindTransfer        Kind = "transfer"
	KindVolume          Kind = "volume"
	KindVpc             Kind = "vpc"
)

// A Noun says what the rows of a Table are. What must be done for each noun
// follows from it: changes are told by its Kind, an account that is deleted
// takes its rows along, and what has an id of EC2's can be tagged.
type Noun struct {
	Kind     Kind
	Prefixes []string // of its ids, which package cloud knows; none: EC2 does not know it, and it has no tags
	Describe string   // the EC2 action that lists it; "": there is none

	// NotForHosts says why no host is told when a row changes; "": its changes
	// reach plans, by a case for Kind where the change feed is read.
	NotForHosts string

	// Uses is what a row takes of its account's limits; NotLimited says why nothing
	// bounds how many rows an account has.
	Uses       []Use
	NotLimited string

	// Unlisted keeps writes out of the change feed and the audit trail, for rows that are only bookkeeping.
	// DB.Watch reports them; DB.RevOf may not.
	Unlisted bool

	// Tombstones records the id of each deleted row; see HasTombstone.
	Tombstones bool
}

// registry holds every noun of this package. A test asks each for its parts, and
// names tables that are not in it.
var registry = untyped(
	Accounts, AccessKeys,
	Instances, Volumes, RootReplacements, Images, Snapshots, KeyPairs, Templates, TemplateVersions, PlacementGroups,
	Vpcs, Subnets, Gateways, EgressGateways, Endpoints, RouteTables, NatGateways, Peerings, Acls, DhcpOptions, PrefixLists,
	FlowLogs, Transfers,
	SiteNetworks, SiteGrants, SiteAssociations,
	Groups, Interfaces, Addresses,
	SpotRequests, CapacityReservations, DedicatedHosts, Fleets, deviceClaims,
	Nodes, Clusters, JoinTokens, Strays,
)

// Nouns returns the nouns of this package, followed by those of the modules.
func Nouns(modules ...Module) (all []Noun) {
	for _, n := range tablesOf(modules) {
		all = append(all, n.noun())
	}
	return all
}

// Owned returns nil if account owns all of the resources ids, of whatever kind,
// so that it may tag them. Otherwise it returns the Fault of the first that it does
// not, with all others of that kind.
func (rx Rx) Owned(ctx context.Context, account string, ids ...string) error {
	parts := map[string]map[string]bool{} // by prefix, once one was asked for
	var missing []string
	for _, id := range ids {
		prefix := id[:max(0, strings.LastIndexByte(id, '-'))]
		n := nounOf(prefix)
		if n == nil {
			return cloud.Faultf("InvalidID", "The ID '%.128s' is not valid", id)
		}
		if err := cloud.CheckID(prefix, id); err != nil {
			return err
		}
		var ok bool
		var err error
		if slices.Contains(n.noun().Prefixes, prefix) {
			ok, err = n.owns(ctx, rx, account, id)
		} else {
			if parts[prefix] == nil {
				parts[prefix], err = n.partsOf(ctx, rx, account, prefix)
			}
			ok = parts[prefix][id]
		}
		if err != nil {
			return err
		}
		if !ok && (missing == nil || strings.HasPrefix(missing[0], prefix+"-")) && !slices.Contains(missing, id) {
			missing = append(missing, id)
		}
	}
	if missing != nil {
		return cloud.NotFound(missing...)
	}
	return nil
}

// nounOf returns the noun in whose rows ids with this prefix are, or nil.
func nounOf(prefix string) *table {
	for _, n := range registry {
		if slices.Contains(n.noun().Prefixes, prefix) || slices.Contains(n.partPrefixes(), prefix) {
			return n
		}
	}
	return nil
}
