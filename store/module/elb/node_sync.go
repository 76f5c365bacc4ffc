package elb

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"

	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// maxRetired limits the nodes that changes of subnets leave in a zone. Each keeps its worker and its addresses for a
// while, outside the quota of load balancers.
const maxRetired = 3

// SyncNodes gives lb a node in each of its subnets, with its security groups and addresses. The caller has checked
// those, and stores lb. A running node whose subnet was removed retires, so that clients can leave it first; but that
// of a Network Load Balancer is deleted at once, because its addresses may be needed again.
func SyncNodes(ctx context.Context, tx store.Tx, site cloud.Site, lb *LoadBalancer) error {
	nodes, err := NodesOf(ctx, tx, lb.ARN)
	if err != nil {
		return err
	}
	missing, retired := slices.Clone(lb.Subnets), map[string]int{}
	for _, n := range nodes {
		at := slices.IndexFunc(missing, func(m SubnetMapping) bool { return m.SubnetID == n.SubnetID })
		switch {
		case at >= 0 && !n.Retired:
			err = n.sync(ctx, tx, lb, missing[at].IPv6)
			missing = slices.Delete(missing, at, at+1)
		case n.Running && lb.Kind != balancer.Network:
			if n.Retired = true; !n.Lost {
				retired[n.Zone]++
			}
			err = n.sync(ctx, tx, lb, netip.Addr{})
		default:
			err = n.Delete(ctx, tx)
		}
		if err != nil {
			return err
		}
	}
	for _, m := range missing {
		if retired[m.Zone] > maxRetired {
			return misconfigured("Earlier changes of the subnet in %s are still in progress. Try again later.", m.Zone)
		}
		// AddNode has no quota, so that a failed node can always be replaced.
		if err := tx.Allow(ctx, lb.AccountID, cloud.QuotaInterfaces, 1); err != nil {
			return recode(err)
		}
		if _, err := AddNode(ctx, tx, site, lb, m); err != nil {
			return err
		}
	}
	return nil
}

// recode gives a fault of EC2 a code of Elastic Load Balancing.
func recode(err error) error {
	f, ok := errors.AsType[*cloud.Fault](err)
	if !ok || store.Unusable(err) || store.Damaged(err) {
		return err
	}
	return misconfigured("%s", f.Msg)
}

// AddNode stores a new node of lb, which has no host yet.
func AddNode(ctx context.Context, tx store.Tx, site cloud.Site, lb *LoadBalancer, m SubnetMapping) (Node, error) {
	subnet, err := ec2.Subnets.Get(ctx, tx, lb.AccountID, m.SubnetID)
	if err != nil {
		return Node{}, err
	}
	if free, err := ec2.FreePrivateIPs(ctx, tx, subnet); err != nil {
		return Node{}, err
	} else if free == 0 {
		return Node{}, cloud.Faultf("InvalidSubnet", "The subnet %s has no free IPv4 address.", subnet.ID)
	}
	eni := lb.newInterface()
	eni.PrivateIP, eni.WantsPublic = m.PrivateIP, !lb.Internal && m.AllocationID == ""
	eni.AttachmentID, eni.DeviceIndex, eni.Attached = cloud.NewID("eni-attach"), 1, tx.Now()
	if err := ec2.NewInterface(ctx, tx, subnet, &eni, 0, 0); err != nil {
		return Node{}, recode(err)
	}
	if m.AllocationID != "" {
		err = associateElasticIP(ctx, tx, site, &eni, m.AllocationID)
	} else {
		err = recode(ec2.GivePublic(ctx, tx, &eni, site.PublicRange))
	}
	if err != nil {
		return Node{}, err
	}
	public, err := ec2.AddressesOfInterface(ctx, tx.Rx, eni.ID)
	if err != nil {
		return Node{}, err
	}
	n := Node{ID: eni.ID, AccountID: lb.AccountID, Balancer: lb.ARN, Zone: subnet.Zone, SubnetID: subnet.ID,
		PrivateIP: eni.PrivateIP, Since: tx.Now()}
	if len(public) > 0 {
		n.PublicIP = public[0].IP
	}
	err = n.sync(ctx, tx, lb, m.IPv6)
	return n, err
}

func associateElasticIP(ctx context.Context, tx store.Tx, site cloud.Site, eni *cloud.Interface, id string) error {
	a, _, err := ec2.Addresses.Find(ctx, tx, id)
	switch {
	case err != nil:
		return err
	case a.AccountID != eni.AccountID || a.Auto:
		return cloud.Faultf("AllocationIdNotFound", "The allocation ID '%.128s' does not exist", id)
	case a.AssociationID != "":
		return cloud.Faultf("ResourceInUse", "The Elastic IP %s is already associated with %s.", id, a.InterfaceID)
	}
	pool, err := ec2.PublicRange(ctx, tx.Rx, eni.Zone, site.PublicRange)
	if err != nil {
		return err
	}
	if pool.Zone != a.Zone {
		return misconfigured("The Elastic IP %s is not in the network border group of the zone %s.", id, eni.Zone)
	}
	return ec2.Associate(ctx, tx, &a, eni, eni.PrivateIP, true, site.PublicRange)
}

// sync gives n the security groups and the address type of lb, and stores it. A zero ipv6 means any address.
func (n *Node) sync(ctx context.Context, tx store.Tx, lb *LoadBalancer, ipv6 netip.Addr) error {
	eni, err := ec2.Interfaces.Get(ctx, tx, n.AccountID, n.ID)
	if err != nil {
		return err
	}
	eni.Groups = lb.SecurityGroups
	if !lb.DualStack || ipv6.IsValid() && ipv6 != n.IPv6 {
		err = ec2.RemoveIPv6(ctx, tx, &eni, eni.IPv6...)
	} else {
		err = ec2.Interfaces.Put(ctx, tx, eni)
	}
	switch {
	case err != nil || !lb.DualStack || len(eni.IPv6) > 0 || n.Retired:
	case ipv6.IsValid():
		_, err = ec2.AddIPv6(ctx, tx, &eni, []netip.Addr{ipv6}, 0)
	default:
		_, err = ec2.AddIPv6(ctx, tx, &eni, nil, 1)
	}
	if err != nil {
		return recode(err)
	}
	if n.IPv6 = (netip.Addr{}); len(eni.IPv6) > 0 {
		n.IPv6 = eni.IPv6[0]
	}
	return Nodes.Put(ctx, tx, *n)
}

// newInterface returns what the interfaces of all nodes of lb have in common.
func (lb *LoadBalancer) newInterface() cloud.Interface {
	return cloud.Interface{AccountID: lb.AccountID, VpcID: lb.VpcID, Description: "ELB " + lb.FullName(), Manager: lb.ARN,
		Balancer: cloud.BalancerPort{Kind: string(lb.Kind), Internal: lb.Internal}, Groups: lb.SecurityGroups,
		NoSourceDestCheck: lb.Kind == balancer.Network}
}

// RecoverInterface derives what hosts need of a node's interface, whose own row cannot be read. It returns NotFound
// for any other interface.
func RecoverInterface(ctx context.Context, rx store.Rx, id string) (cloud.Interface, error) {
	n, ok, err := Nodes.Find(ctx, rx, id)
	if !ok {
		return cloud.Interface{}, cmp.Or(err, error(cloud.NotFound(id)))
	}
	lb, err := LoadBalancers.Get(ctx, rx, n.AccountID, n.Balancer)
	if err != nil {
		return cloud.Interface{}, err
	}
	eni := lb.newInterface()
	eni.ID, eni.MAC, eni.SubnetID, eni.Zone, eni.PrivateIP = id, cloud.MAC(id), n.SubnetID, n.Zone, n.PrivateIP
	if eni.Balancer.Host = n.Host; n.IPv6.IsValid() {
		eni.IPv6 = []netip.Addr{n.IPv6}
	}
	return eni, nil
}
