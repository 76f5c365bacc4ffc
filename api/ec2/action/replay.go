package action

import (
	"context"

	"eucad/api/ec2/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
)

// CheckReplay implements service.ReplayChecker. It refuses to repeat an answer that announces a
// resource which has been deleted since: the caller needs a new token to get another one.
func (e *Env) CheckReplay(ctx context.Context, rx store.Rx, out any) error {
	id := created(out)
	if id == nil {
		return nil
	}
	err := rx.Owned(ctx, Account(ctx), *id)
	if cloud.FaultCode(err) != "" {
		return SpentToken(ctx, *id)
	}
	return err
}

// SpentToken is the Fault of a client token whose resource was deleted.
func SpentToken(ctx context.Context, id string) error {
	return cloud.Faultf(store.TokenMismatch,
		"The client token '%s' was used to create %s, which has been deleted; use a new token.",
		service.ClientToken(ctx), id)
}

// created returns the id of the resource that an answer announces, or nil.
func created(out any) *string {
	switch o := out.(type) {
	case *wire.CopyImageOutput:
		return o.ImageId
	case *wire.CreateCapacityReservationOutput:
		return o.CapacityReservation.CapacityReservationId
	case *wire.CreateEgressOnlyInternetGatewayOutput:
		return o.EgressOnlyInternetGateway.EgressOnlyInternetGatewayId
	case *wire.CreateFlowLogsOutput:
		if len(o.FlowLogIds) > 0 {
			return &o.FlowLogIds[0]
		}
	case *wire.CreateLaunchTemplateOutput:
		return o.LaunchTemplate.LaunchTemplateId
	case *wire.CreateLaunchTemplateVersionOutput:
		return o.LaunchTemplateVersion.LaunchTemplateId
	case *wire.CreateManagedPrefixListOutput:
		return o.PrefixList.PrefixListId
	case *wire.CreateNatGatewayOutput:
		return o.NatGateway.NatGatewayId
	case *wire.CreateNetworkAclOutput:
		return o.NetworkAcl.NetworkAclId
	case *wire.CreateNetworkInterfaceOutput:
		return o.NetworkInterface.NetworkInterfaceId
	case *wire.CreateRouteTableOutput:
		return o.RouteTable.RouteTableId
	case *wire.CreateVpcEndpointOutput:
		return o.VpcEndpoint.VpcEndpointId
	}
	return nil
}
