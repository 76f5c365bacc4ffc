package instance

import (
	"context"
	"slices"

	"eucad/api/ec2/action"
	"eucad/api/ec2/network"
	"eucad/api/ec2/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

var privateDNSActions = action.Table[*Server]{
	"ModifyPrivateDnsNameOptions": action.Write((*Server).modifyPrivateDnsNameOptions),
}

// modifyPrivateDnsNameOptions changes the DNS records of an instance's id, or its hostname type.
func (s *Server) modifyPrivateDnsNameOptions(
	ctx context.Context, tx store.Tx, in *wire.ModifyPrivateDnsNameOptionsInput,
) (*wire.ModifyPrivateDnsNameOptionsOutput, error) {
	if in.PrivateDnsHostnameType == nil && in.EnableResourceNameDnsARecord == nil &&
		in.EnableResourceNameDnsAAAARecord == nil {
		return nil, cloud.Faultf("MissingParameter", "The request must contain at least one private DNS name option.")
	}
	out := &wire.ModifyPrivateDnsNameOptionsOutput{Return: new(true)}
	return out, modifyInstance(ctx, tx, in.InstanceId, func(i *cloud.Instance) error {
		interfaces, err := ec2.InterfacesOfInstance(ctx, tx.Rx, i.ID)
		if err != nil {
			return err
		}
		at := slices.IndexFunc(interfaces, func(n cloud.Interface) bool { return n.IsPrimary() })
		if at < 0 {
			return cloud.Faultf("IncorrectInstanceState", "The instance '%s' has no network interface.", i.ID)
		}
		n := interfaces[at]
		err = network.ChangePrivateDNS(&n.PrivateDNS, n.IPv6Only(), in.PrivateDnsHostnameType,
			in.EnableResourceNameDnsARecord, in.EnableResourceNameDnsAAAARecord)
		if err != nil {
			return err
		}
		if n.PrivateDNS.ResourceName != interfaces[at].PrivateDNS.ResourceName && shownState(i) != cloud.Stopped {
			return cloud.Faultf("IncorrectInstanceState",
				"The instance '%s' is %s; stop it to change its hostname type.", i.ID, shownState(i))
		}
		return ec2.Interfaces.Put(ctx, tx, n)
	})
}

// launchPrivateDNS returns the options of a new instance: its subnet's, but for what the request specifies.
func launchPrivateDNS(s *cloud.Subnet, in *wire.PrivateDnsNameOptionsRequest) (o cloud.PrivateDNS, err error) {
	if o = s.PrivateDNS; in != nil {
		err = network.ChangePrivateDNS(&o, s.IPv6Only(), in.HostnameType, in.EnableResourceNameDnsARecord,
			in.EnableResourceNameDnsAAAARecord)
	}
	return o, err
}

// privateDNS returns the options of an instance, which its primary interface keeps.
func (it *instanceItem) privateDNS() cloud.PrivateDNS {
	if len(it.nics) == 0 {
		return cloud.PrivateDNS{}
	}
	return it.nics[0].PrivateDNS
}

func wirePrivateDNS(o cloud.PrivateDNS) *wire.PrivateDnsNameOptionsResponse {
	return &wire.PrivateDnsNameOptionsResponse{HostnameType: new(o.HostnameType()),
		EnableResourceNameDnsARecord: &o.A, EnableResourceNameDnsAAAARecord: &o.AAAA}
}
