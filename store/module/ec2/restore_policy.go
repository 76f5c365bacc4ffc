package ec2

import (
	"cmp"
	"context"

	"eucad/store"
	"eucad/store/cloud"
)

var restorePolicies = []store.RestorePolicy{
	store.Merge(Instances, mergeInstance).Ignoring("GuestCPU"),
	store.Merge(Volumes, mergeVolume).Ignoring("LastEpoch", "PoolID", "Move"), // see also protectKeptVolumes
	store.Merge(Images, mergeImage),
	store.Merge(Snapshots, mergeSnapshot),
	store.RollBack(KeyPairs).StaysDeleted(),
	store.RollBack(RootReplacements),
	store.RollBack(Templates),
	store.RollBack(TemplateVersions).Ignoring("Sealed"), // each migration of a version gives another ciphertext
	store.RollBack(PlacementGroups),
	store.RollBack(Transfers), // see keepTransfersEnded

	store.Merge(Groups, mergeGroup),
	store.Merge(Acls, mergeAcl),
	store.Merge(PrefixLists, mergePrefixList),
	store.RollBack(RouteTables), // see keepRoutes
	store.Merge(Peerings, mergePeering).StaysDeleted(),
	store.Merge(Subnets, mergeSubnet), // see also keepSubnetAcls and keepSubnetRouteTables
	store.RollBack(Interfaces),        // see keepInterfaceGroups
	store.RollBack(Endpoints),         // see keepEndpointsRestricted
	store.RollBack(FlowLogs).StaysDeleted(),
	store.RollBack(Vpcs),
	store.Merge(Gateways, mergeGateway),
	store.RollBack(EgressGateways).StaysDeleted(),
	store.RollBack(NatGateways), // see keepNatGatewaysDeleted
	store.RollBack(DhcpOptions),
	store.RollBack(Addresses), // see keepAddressesMoved
	store.Follow(SiteNetworks),
	store.Merge(SiteGrants, mergeSiteGrant).StaysDeleted(),
	store.RollBack(SiteAssociations).StaysDeleted(),

	store.Merge(SpotRequests, mergeSpotRequest),
	store.Merge(Fleets, mergeFleet),
	store.RollBack(CapacityReservations),
	store.RollBack(DedicatedHosts),

	store.Merge(Nodes, mergeNode).Ignoring("Seen", "Lost", "Fence", "Version", "Lending", "Aliases"),
	store.RollBack(Clusters),
	store.KeepNewest(PoolSets).Silently(), // no restore moves the data back
	store.Follow(JoinTokens),
	store.RollBackValues(kindDeniedHost, "identity", "''", "''", "TRUE").Silently(), // see keepHostsRemoved
	store.RollBackValues(kindHostKey, "identity", "''", "key", "TRUE").Silently(),   // likewise

	store.Bookkeeping("tpm"), // see keepNewerTPMs
	store.Bookkeeping(KindDeviceClaim), store.Bookkeeping(KindStray), store.Bookkeeping("capacity_slot"),
	store.Bookkeeping("console"), store.Bookkeeping("group_rule"), store.Bookkeeping("image_launch"),
	store.Bookkeeping("interface_group"), store.Bookkeeping("ipv6_range"), store.Bookkeeping("node_use"),
	store.Bookkeeping("nvram"), store.Bookkeeping("private_address"), store.Bookkeeping("released_address"),
	store.Bookkeeping("snapshot_block"), store.Bookkeeping("snapshot_gone"), store.Bookkeeping("snapshot_share"),
	store.Bookkeeping("spot_price"), store.Bookkeeping("volume_sharer"),
}

var restoreRules = []store.RestoreRule{
	keepRoutes, keepSubnetRouteTables, keepMainRouteTables, keepNatGatewaysDeleted, keepAddressesMoved,
	keepInterfaceGroups, keepSubnetAcls, keepEndpointsRestricted, dropUngrantedAssociations, noteAWSNames,
	keepSnapshotsHidden, keepTransfersEnded, keepHostsRemoved, keepNewerTPMs, keepNewerGuestCA,
	keepUnknownImages, outdateHostState, isolateFromHosts, returnSavedSnapshots, failLostSnapshots, setFallbacks,
	protectKeptVolumes, keepHalted, keepUnconfirmedEntries, revokeTokensInDoubt, cancelMoves,
}

func mergeInstance(i, newest *cloud.Instance) {
	i.TerminationProtected = i.TerminationProtected || newest.TerminationProtected
	i.StopProtected = i.StopProtected || newest.StopProtected
	if i.Profile != nil {
		i.Profile = newest.Profile
	}
	if newest.ID != "" {
		i.ShutdownTerminates = i.ShutdownTerminates && newest.ShutdownTerminates
		i.Metadata = newest.Metadata
	}
}

// keepHalted stops the instances that were stopped with their account. Auto Scaling would take them for failed.
func keepHalted(ctx context.Context, r *store.Restoration) error {
	return store.EachRestored(ctx, r, Instances, func(i, newest *cloud.Instance) error {
		halted := newest != nil && !newest.Ending() && newest.Reason != nil && *newest.Reason == SuspensionReason
		if !halted || i.State != cloud.Running || i.Boot > newest.Boot {
			return nil
		}
		return StopInstance(ctx, r.Tx, i, false, new(SuspensionReason))
	})
}

// mergeImage leaves the operator's images public, because they have no owner who could share them again.
func mergeImage(m, newest *cloud.Image) {
	if m.Recycled = mergeRecycled(m.Recycled, newest.Recycled, newest.ID != ""); m.Recycled != newest.Recycled {
		m.Public, m.LaunchTo = false, nil // its deletion ended the sharing
	}
	m.Public = m.Public && (newest.Public || m.AccountID == "")
	m.LaunchTo = store.Intersect(m.LaunchTo, newest.LaunchTo)
	m.Protected, m.Cooldown = m.Protected || newest.Protected, m.Cooldown || newest.Cooldown
	if newest.ProtectedUntil.After(m.ProtectedUntil) {
		m.ProtectedUntil = newest.ProtectedUntil
	}
	if newest.State == cloud.ImageDisabled && m.State == cloud.ImageAvailable {
		m.State = cloud.ImageDisabled
	}
}

func mergeSnapshot(s, newest *cloud.Snapshot) {
	if s.Recycled = mergeRecycled(s.Recycled, newest.Recycled, newest.ID != ""); s.Recycled != newest.Recycled {
		s.Public, s.ShareWith = false, nil // its deletion ended the sharing
	}
	s.Lock = newest.Lock // the backup's may have been lifted in its cooling-off period, and would now be irrevocable
	s.Public = s.Public && (newest.Public || s.AccountID == "")
	s.ShareWith = store.Intersect(s.ShareWith, newest.ShareWith)
}

// keepSnapshotsHidden applies a block of public sharing that is newer than the backup.
func keepSnapshotsHidden(ctx context.Context, r *store.Restoration) error {
	return store.EachRestored(ctx, r, store.Accounts, func(a, _ *cloud.Account) error {
		return HidePublicSnapshots(ctx, r.Tx, a.ID, a.BlockPublicSnapshots == cloud.BlockAllSharing)
	})
}

// mergeSpotRequest keeps an ended request from launching again. Its instance stays.
func mergeSpotRequest(r, newest *cloud.SpotRequest) {
	if !r.Ended() && (newest.ID == "" || newest.Ended()) {
		r.Cancel(cloud.SpotCancelledEarly, cmp.Or(newest.Updated, r.Updated))
		r.Kept = true
	}
}

// mergeFleet is mergeSpotRequest for a fleet.
func mergeFleet(f, newest *cloud.Fleet) {
	if f.Open() && !newest.Open() {
		f.State = cloud.FleetAbandoned
	}
}

// keepTransfersEnded keeps cancelled imports and exports from running again.
func keepTransfersEnded(ctx context.Context, r *store.Restoration) error {
	return store.EachRestored(ctx, r, Transfers, func(t, newest *cloud.Transfer) error {
		if t.State != cloud.TransferActive || newest != nil && newest.State != cloud.TransferDeleted {
			return nil
		}
		return EndTransfer(ctx, r.Tx, t, cloud.TransferDeleted, "The task had ended before the cloud was restored")
	})
}
