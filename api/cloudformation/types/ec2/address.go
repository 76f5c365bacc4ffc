package ec2

import (
	"context"

	"eucad/api/cloudformation/resource"
)

// address is known to EC2 by its allocation, because a released address may be allocated again.
func address() *resource.Type {
	return &resource.Type{
		Create: operation{Coded: "Address NetworkBorderGroup", Do: func(ctx context.Context, s *resource.Step) error {
			out, err := s.Write(ctx, "ec2:AllocateAddress", tagged(s, "elastic-ip", pick(s.New, "Address NetworkBorderGroup")))
			s.ID, s.Attributes["AllocationId"] = out.String("PublicIp"), out["AllocationId"]
			return err
		}},
		Setters: []operation{{Coded: "InstanceId", Do: func(ctx context.Context, s *resource.Step) error {
			next := s.New.String("InstanceId")
			if err := leaveInstance(ctx, s, s.Old.String("InstanceId")); err != nil || next == "" {
				return err
			}
			_, err := associateAddress(ctx, s, values{"AllocationId": s.Attributes["AllocationId"], "InstanceId": next})
			return err
		}}},
		Get: getAddress,
		Delete: operation{Do: func(ctx context.Context, s *resource.Step) error {
			if err := leaveInstance(ctx, s, s.New.String("InstanceId")); err != nil {
				return err
			}
			return s.Do(ctx, "ec2:ReleaseAddress", pick(s.Attributes, "AllocationId"))
		}},
		Tags:       taggingByAttribute("elastic-ip", "AllocationId"),
		Attributes: names{"PublicIp": "ID", "AllocationId": ""},
		Actual: func(_ context.Context, _ *resource.Step, item values) error {
			copyMembers(item, names{"InstanceId": "InstanceId"})
			delete(item, "Domain")
			return nil
		},
		Refused: "IpamPoolId PublicIpv4Pool=amazon TransferAddress", NoEffect: "Domain", Affects: "InstanceId",
	}
}

func getAddress(ctx context.Context, s *resource.Step) (values, error) {
	out, err := s.Read(ctx, "ec2:DescribeAddresses", values{"AllocationIds": s.Attributes["AllocationId"]})
	return out.Map("Addresses.0"), err
}

// leaveInstance disassociates an address if it still leads to the instance that the template gave it.
func leaveInstance(ctx context.Context, s *resource.Step, instance string) error {
	if instance == "" {
		return nil
	}
	return s.Once("disassociate", func() error {
		item, err := getAddress(ctx, s)
		if item.String("InstanceId") != instance {
			return err
		}
		return resource.Ignore(s.Do(ctx, "ec2:DisassociateAddress", pick(item, "AssociationId")), "NotFound")
	})
}

// associateAddress never displaces another association, which a rollback could not bring back.
func associateAddress(ctx context.Context, s *resource.Step, in values) (id string, _ error) {
	in["AllowReassociation"] = false
	out, err := s.Write(ctx, "ec2:AssociateAddress", in)
	return out.String("AssociationId"), retryRace(s, err, "Gateway.NotAttached")
}

func addressAssociation() *resource.Type {
	const copied = "AllocationId InstanceId NetworkInterfaceId PrivateIpAddress"
	return &resource.Type{
		Create: operation{Coded: copied + " EIP", Do: func(ctx context.Context, s *resource.Step) (err error) {
			in := pick(s.New, copied)
			if !in.Has("AllocationId") {
				in["PublicIp"] = s.New["EIP"]
			}
			s.ID, err = associateAddress(ctx, s, in)
			return err
		}},
		Recreate: true, Overwrites: true, Affects: "InstanceId",
		Exists: func(ctx context.Context, s *resource.Step) (bool, error) {
			in := filter("allocation-id", s.New.String("AllocationId"))
			if s.New.String("AllocationId") == "" {
				in = filter("public-ip", s.New.String("EIP"))
			}
			out, err := s.Read(ctx, "ec2:DescribeAddresses", in)
			return out.Has("Addresses.0.AssociationId"), err
		},
		Get: func(ctx context.Context, s *resource.Step) (values, error) {
			out, err := s.Read(ctx, "ec2:DescribeAddresses", filter("association-id", s.ID))
			return out.Map("Addresses.0"), err
		},
		Delete:     operation{Action: "ec2:DisassociateAddress", ID: "AssociationId"},
		Attributes: names{"Id": "ID"}, Actual: renamed(names{"EIP": "PublicIp", "InstanceId": "InstanceId"}),
	}
}
