package route53

import (
	"cmp"
	"context"
	"slices"

	"eucad/api/route53/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/route53"
)

func (s *server) checkRegion(region string) error {
	if region != s.Site.Region {
		return invalid("The region '%s' is not valid. This cloud's region is %s.", cloud.Clip(region), s.Site.Region)
	}
	return nil
}

func (s *server) associate(ctx context.Context, tx store.Tx, z *route53.Zone, vpc *wire.VPC) error {
	if !z.Private {
		return cloud.Faultf("PublicZoneVPCAssociation", "Attempting to associate public zone: %s with vpc: %s", z.ID,
			cloud.Clip(*vpc.VPCId))
	}
	return cmp.Or(s.checkRegion(*vpc.VPCRegion), z.Associate(ctx, tx.Rx, s.Site.Region, *vpc.VPCId))
}

func (s *server) associateVPC(
	ctx context.Context, tx store.Tx, in *wire.AssociateVPCWithHostedZoneInput,
) (*wire.AssociateVPCWithHostedZoneOutput, error) {
	z, err := ownZone(ctx, tx, in.HostedZoneId)
	if err == nil {
		err = s.associate(ctx, tx, z, in.VPC)
	}
	if err != nil {
		return nil, err
	}
	change, err := addChange(ctx, tx, z, in.Comment)
	return &wire.AssociateVPCWithHostedZoneOutput{ChangeInfo: change}, cmp.Or(err, route53.Zones.Put(ctx, tx, *z))
}

func (s *server) disassociateVPC(
	ctx context.Context, tx store.Tx, in *wire.DisassociateVPCFromHostedZoneInput,
) (*wire.DisassociateVPCFromHostedZoneOutput, error) {
	z, err := ownZone(ctx, tx, in.HostedZoneId)
	if err = cmp.Or(err, s.checkRegion(*in.VPC.VPCRegion)); err != nil {
		return nil, err
	}
	i := slices.Index(z.Vpcs, *in.VPC.VPCId)
	switch {
	case i < 0:
		return nil, cloud.Faultf("VPCAssociationNotFound", "The VPC %s is not associated with the hosted zone %s.",
			cloud.Clip(*in.VPC.VPCId), z.ID)
	case len(z.Vpcs) == 1:
		return nil, cloud.Faultf("LastVPCAssociation",
			"Cannot remove the last VPC of a private hosted zone. Delete the zone instead.")
	}
	z.Vpcs = slices.Delete(z.Vpcs, i, i+1)
	change, err := addChange(ctx, tx, z, in.Comment)
	return &wire.DisassociateVPCFromHostedZoneOutput{ChangeInfo: change}, cmp.Or(err, route53.Zones.Put(ctx, tx, *z))
}
