package action

import (
	"cmp"
	"context"

	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A refusal returns the Fault for a resource that has a manager.
type refusal func(resource, manager string) error

func refusing(code, format string) refusal {
	return func(resource, manager string) error { return cloud.Faultf(code, format, resource, manager) }
}

const noPermission = "You do not have permission to access the specified resource: "

// The refusals by action, because clients expect EC2's codes. That of "" is for all other actions.
var (
	interfaceRefusals = map[string]refusal{
		"": refusing("OperationNotPermitted", "The interface %s is managed by %s and cannot be modified directly."),

		"AssociateAddress":       refusing("AuthFailure", noPermission+"the network interface %s is managed by %s."),
		"AttachNetworkInterface": interfaceInUse,
		"DeleteNetworkInterface": refusing("InvalidParameterValue", "Network interface '%s' is currently in use by %s."),
		"RunInstances":           interfaceInUse,
	}
	interfaceInUse = refusing("InvalidNetworkInterface.InUse", "Interface: [%s] in use by %s.")

	addressRefusals = map[string]refusal{
		"": refusing("AuthFailure", noPermission+"the address %s is used by %s."),

		"CreateNatGateway": refusing("Resource.AlreadyAssociated", "The address %s is already associated with %s."),
		"ReleaseAddress":   refusing("InvalidIPAddress.InUse", "Address %s is in use by %s; delete that first."),
	}
)

// refuseManaged keeps a write transaction from getting a row that a service manages: the interface of a NAT gateway,
// a VPC endpoint or a load balancer, or an address that leads to one.
func refuseManaged[T any](ctx context.Context, r store.Reader, row T) error {
	if _, writes := r.(store.Tx); !writes {
		return nil
	}
	switch v := any(row).(type) {
	case cloud.Interface:
		return refuse(ctx, interfaceRefusals, v.ID, v.Manager)
	case cloud.Address:
		if v.InterfaceID == "" || v.InstanceID != "" {
			return nil
		}
		n, _, err := ec2.Interfaces.Find(ctx, r, v.InterfaceID)
		return cmp.Or(err, refuse(ctx, addressRefusals, v.IP.String(), n.Manager))
	}
	return nil
}

func refuse(ctx context.Context, byAction map[string]refusal, resource, manager string) error {
	if manager == "" {
		return nil
	}
	if r := byAction[query.FromContext(ctx).Action]; r != nil {
		return r(resource, manager)
	}
	return byAction[""](resource, manager)
}
