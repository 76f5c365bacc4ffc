package admin

import (
	"context"
	"net/http"
	"net/netip"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A ListedInstance is an Instance with its size, and with what people search for.
type ListedInstance struct {
	Instance
	AccountID string            `json:"account_id"`
	CPUs      int               `json:"cpus"`
	MemoryMiB int               `json:"memory_mib"`
	Impaired  bool              `json:"impaired,omitempty"`  // its node is unreachable
	Addresses []netip.Addr      `json:"addresses,omitempty"` // private and public, of all its interfaces
	Tags      map[string]string `json:"tags,omitempty"`
}

// An InstanceDetail is all that operators see of one instance. It leaves out the user data, which often has secrets.
type InstanceDetail struct {
	ListedInstance
	Image   string           `json:"image"`
	Vpc     string           `json:"vpc"`
	Subnet  string           `json:"subnet"`
	Spot    bool             `json:"spot,omitempty"`
	Volumes []InstanceVolume `json:"volumes,omitempty"`

	Migration         *LiveMigration `json:"migration,omitempty"`
	MigrationObstacle string         `json:"migration_obstacle,omitempty"` // why it cannot be live-migrated now
}

// An InstanceVolume is a volume that is attached to an instance.
type InstanceVolume struct {
	ID      string `json:"id"`
	Type    string `json:"type"`
	SizeGiB int64  `json:"size_gib"`

	DeleteOnTermination bool `json:"delete_on_termination"`
}

// listed describes instances with a number of queries that depends only on how many accounts own them.
func (n names) listed(ctx context.Context, rx store.Rx, instances ...cloud.Instance) ([]ListedInstance, error) {
	addresses, err := addressesByInstance(ctx, rx, instances)
	if err != nil {
		return nil, err
	}
	var only []string
	if len(instances) == 1 {
		only = []string{instances[0].ID}
	}
	list, tags := make([]ListedInstance, len(instances)), map[string]map[string][]cloud.Tag{}
	for at, i := range instances {
		if _, ok := tags[i.AccountID]; !ok {
			if tags[i.AccountID], err = rx.TagsByResource(ctx, i.AccountID, "i-", only...); err != nil {
				return nil, err
			}
		}
		list[at] = ListedInstance{Instance: n.instance(i), AccountID: i.AccountID, CPUs: i.CPUs, MemoryMiB: i.MemoryMiB,
			Impaired: i.Impaired, Addresses: addresses[i.ID], Tags: map[string]string{}}
		for _, t := range tags[i.AccountID][i.ID] {
			list[at].Tags[t.Key] = t.Value
		}
	}
	return list, nil
}

func addressesByInstance(
	ctx context.Context, rx store.Rx, instances []cloud.Instance,
) (map[string][]netip.Addr, error) {
	var ids []string
	for _, i := range instances {
		ids = append(ids, i.Interfaces...)
	}
	interfaces, err := ec2.Interfaces.Among(ctx, rx, ids)
	if err != nil {
		return nil, err
	}
	public, err := ec2.AddressesOfInterfaces(ctx, rx, ids)
	all := map[string][]netip.Addr{}
	for _, id := range ids {
		n := interfaces[id]
		if n == nil {
			continue
		}
		delete(interfaces, id) // a terminated instance may still name it
		own := slices.Concat(all[n.InstanceID], []netip.Addr{n.PrivateIP}, n.Secondary, n.IPv6)
		for _, a := range public[id] {
			own = append(own, a.IP)
		}
		all[n.InstanceID] = slices.DeleteFunc(own, func(a netip.Addr) bool { return !a.IsValid() })
	}
	return all, err
}

// getInstance answers GET /instances/{id}.
func (s *Server) getInstance(r *http.Request) (d InstanceDetail, err error) {
	ctx := r.Context()
	names, err := s.accountNames(ctx)
	if err != nil {
		return d, err
	}
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		i, err := findInstance(ctx, rx, r.PathValue("id"))
		if err != nil {
			return err
		}
		list, err := names.listed(ctx, rx, i)
		if err != nil {
			return err
		}
		d = InstanceDetail{ListedInstance: list[0], Image: i.ImageID, Vpc: i.VpcID, Subnet: i.SubnetID, Spot: i.IsSpot()}
		if d.Migration, err = lastMigration(ctx, rx, &i); err != nil {
			return err
		}
		if d.MigrationObstacle, err = ec2.MigrationObstacle(ctx, rx, i); err != nil {
			return err
		}
		volumes, err := ec2.VolumesOfInstance(ctx, rx, i.ID)
		for _, v := range volumes {
			d.Volumes = append(d.Volumes, InstanceVolume{v.ID, v.Type, v.SizeGiB, v.DeleteOnTermination})
		}
		return err
	})
	return d, err
}

// listInstancesOnNode answers GET /nodes/{name}/instances. Unlike GET /instances, it reads no others, and leaves out
// terminated ones.
func (s *Server) listInstancesOnNode(r *http.Request) (list []ListedInstance, err error) {
	ctx := r.Context()
	names, err := s.accountNames(ctx)
	if err != nil {
		return nil, err
	}
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		all, err := ec2.InstancesOnNode(ctx, rx, r.PathValue("name"))
		if err == nil {
			list, err = names.listed(ctx, rx, all...)
		}
		return err
	})
	return list, err
}
