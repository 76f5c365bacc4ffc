package network

import (
	"context"

	"eucad/api/ec2/group"
	"eucad/api/ec2/permission"
	"eucad/api/ec2/wire"
	"eucad/store/module/ec2"
)

// Permissions names the resources on which the family's actions are authorized.
var Permissions = permission.Table{
	permission.On[wire.AssignIpv6AddressesInput]("NetworkInterfaceId"),
	permission.On[wire.AssignPrivateIpAddressesInput]("NetworkInterfaceId"),
	permission.On[wire.AssociateDhcpOptionsInput]("DhcpOptionsId", "VpcId"),
	permission.On[wire.AssociateSubnetCidrBlockInput]("SubnetId"),
	permission.On[wire.AssociateVpcCidrBlockInput]("VpcId"),
	permission.On[wire.AttachNetworkInterfaceInput]("InstanceId", "NetworkInterfaceId"),
	permission.Creates[wire.CreateDhcpOptionsInput]("dhcp-options"),
	permission.Creates[wire.CreateFlowLogsInput]("vpc-flow-log", "ResourceIds"),
	permission.Creates[wire.CreateManagedPrefixListInput]("prefix-list"),
	permission.Creates[wire.CreateNetworkAclInput]("network-acl", "VpcId"),
	permission.On[wire.CreateNetworkAclEntryInput]("NetworkAclId"),
	permission.For(checkCreateNetworkInterface),
	permission.Creates[wire.CreateSubnetInput]("subnet", "VpcId"),
	permission.For(checkCreateSubnetCidrReservation),
	permission.Creates[wire.CreateVpcInput]("vpc"),
	permission.On[wire.DeleteDhcpOptionsInput]("DhcpOptionsId"),
	permission.On[wire.DeleteFlowLogsInput]("FlowLogIds"),
	permission.On[wire.DeleteManagedPrefixListInput]("PrefixListId"),
	permission.On[wire.DeleteNetworkAclInput]("NetworkAclId"),
	permission.On[wire.DeleteNetworkAclEntryInput]("NetworkAclId"),
	permission.On[wire.DeleteNetworkInterfaceInput]("NetworkInterfaceId"),
	permission.On[wire.DeleteSubnetInput]("SubnetId"),
	permission.On[wire.DeleteVpcInput]("VpcId"),
	permission.On[wire.DescribeVpcAttributeInput]("VpcId"),
	permission.For(checkDetachNetworkInterface),
	permission.For(checkDisassociateSubnetCidrBlock),
	permission.For(checkDisassociateVpcCidrBlock),
	permission.On[wire.GetManagedPrefixListAssociationsInput]("PrefixListId"),
	permission.On[wire.GetManagedPrefixListEntriesInput]("PrefixListId"),
	permission.For(func(_ context.Context, c *permission.Checker, in *wire.ModifyManagedPrefixListInput) {
		c.Modified("prefix-list", *in.PrefixListId, in, "PrefixListId", "CurrentVersion")
	}),
	permission.For(checkModifyNetworkInterfaceAttribute),
	permission.Modifies[wire.ModifySubnetAttributeInput]("SubnetId"),
	permission.Modifies[wire.ModifyVpcAttributeInput]("VpcId"),
	permission.Modifies[wire.ModifyVpcTenancyInput]("VpcId"),
	permission.For(checkReplaceNetworkAclAssociation),
	permission.On[wire.ReplaceNetworkAclEntryInput]("NetworkAclId"),
	permission.On[wire.ResetNetworkInterfaceAttributeInput]("NetworkInterfaceId"),
	permission.On[wire.RestoreManagedPrefixListVersionInput]("PrefixListId"),
	permission.On[wire.UnassignIpv6AddressesInput]("NetworkInterfaceId"),
	permission.On[wire.UnassignPrivateIpAddressesInput]("NetworkInterfaceId"),
}

func checkCreateNetworkInterface(ctx context.Context, c *permission.Checker, in *wire.CreateNetworkInterfaceInput) {
	c.New("network-interface", in.TagSpecifications)
	c.Existing("subnet", *in.SubnetId)
	group.CheckMembership(ctx, c, permission.Find(c, ec2.Subnets, in.SubnetId).VpcID, in.Groups)
}

func checkCreateSubnetCidrReservation(
	_ context.Context, c *permission.Checker, in *wire.CreateSubnetCidrReservationInput,
) {
	c.Existing("subnet", *in.SubnetId)
	c.Tagged("subnet-cidr-reservation", in.TagSpecifications)
}

func checkDetachNetworkInterface(_ context.Context, c *permission.Checker, in *wire.DetachNetworkInterfaceInput) {
	n := permission.First(c, interfaceByAttachment, *in.AttachmentId)
	c.Through(*in.AttachmentId, "network-interface", n.ID)
	c.Existing("instance", shownInstance(&n))
}

func checkDisassociateSubnetCidrBlock(
	_ context.Context, c *permission.Checker, in *wire.DisassociateSubnetCidrBlockInput,
) {
	s := permission.First(c, subnetByRange, *in.AssociationId)
	c.Through(*in.AssociationId, "subnet", s.ID)
}

func checkDisassociateVpcCidrBlock(_ context.Context, c *permission.Checker, in *wire.DisassociateVpcCidrBlockInput) {
	v := permission.First(c, vpcByRange, *in.AssociationId)
	c.Through(*in.AssociationId, "vpc", v.ID)
}

func checkModifyNetworkInterfaceAttribute(
	_ context.Context, c *permission.Checker, in *wire.ModifyNetworkInterfaceAttributeInput,
) {
	c.Modified("network-interface", *in.NetworkInterfaceId, in, "NetworkInterfaceId")
	c.Each("security-group", in.Groups)
	if in.Attachment != nil {
		c.Existing("instance", shownInstance(new(permission.Find(c, ec2.Interfaces, in.NetworkInterfaceId))))
	}
}

func checkReplaceNetworkAclAssociation(
	ctx context.Context, c *permission.Checker, in *wire.ReplaceNetworkAclAssociationInput,
) {
	c.Existing("network-acl", *in.NetworkAclId)
	all, err := ec2.AclsOfVpc(ctx, c.Rx, permission.Find(c, ec2.Acls, in.NetworkAclId).VpcID)
	c.Found(err)
	subnet := ""
	for _, acl := range all {
		for _, a := range acl.Associations {
			if a.ID == *in.AssociationId {
				subnet = a.SubnetID
			}
		}
	}
	c.Existing("subnet", subnet)
}
