package admin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net/http"
	"net/netip"
	"slices"
	"time"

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
	PublicIP  netip.Addr        `json:"public_ip,omitzero"`  // that leads to its PrivateIP
	Tags      map[string]string `json:"tags,omitempty"`
}

// Name returns its Name tag, or what a service guest does.
func (i *ListedInstance) Name() string {
	if i.Service != nil {
		return i.Service.Name()
	}
	return i.Tags["Name"]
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

// listed describes instances.
func listed(ctx context.Context, rx store.Rx, instances ...cloud.Instance) ([]ListedInstance, error) {
	names, err1 := namesOf(ctx, rx, instances, ownerOf)
	addresses, public, err2 := addressesByInstance(ctx, rx, instances)
	tags, err3 := tagsByInstance(ctx, rx, instances)
	impaired, err4 := impairedVolumesOf(ctx, rx, instances)
	list := make([]ListedInstance, len(instances))
	for at, i := range instances {
		list[at] = ListedInstance{Instance: names.instance(i), AccountID: tenantOf(&i), CPUs: i.CPUs,
			MemoryMiB: i.MemoryMiB, Impaired: i.Impaired, Addresses: addresses[i.ID], PublicIP: public[i.ID],
			Tags: map[string]string{}}
		for _, t := range tags[i.ID] {
			list[at].Tags[t.Key] = t.Value
		}
		for _, m := range i.Volumes {
			if _, ok := impaired[m.VolumeID]; ok && i.State == cloud.Running {
				list[at].Why = cmp.Or(list[at].Why, "I/O is paused on "+m.VolumeID)
			}
		}
	}
	return list, errors.Join(err1, err2, err3, err4)
}

func impairedVolumesOf(ctx context.Context, rx store.Rx, instances []cloud.Instance) (map[string]time.Time, error) {
	var ids []string
	for _, i := range instances {
		for _, m := range i.Volumes {
			ids = append(ids, m.VolumeID)
		}
	}
	return ec2.ImpairedVolumes(ctx, rx, ids)
}

// maxTagQueries is the number of an account's instances from which one query reads the tags of all that it has.
const maxTagQueries = 500

func tagsByInstance(ctx context.Context, rx store.Rx, instances []cloud.Instance) (map[string][]cloud.Tag, error) {
	byAccount, all := map[string][]string{}, map[string][]cloud.Tag{}
	for _, i := range instances {
		byAccount[i.AccountID] = append(byAccount[i.AccountID], i.ID)
	}
	for account, ids := range byAccount {
		if len(ids) >= maxTagQueries {
			ids = nil
		}
		tags, err := rx.TagsByResource(ctx, account, "i-", ids...)
		if err != nil {
			return nil, err
		}
		maps.Copy(all, tags)
	}
	return all, nil
}

// addressesByInstance returns all addresses of instances, and the public one of each primary address.
func addressesByInstance(
	ctx context.Context, rx store.Rx, instances []cloud.Instance,
) (all map[string][]netip.Addr, primaryPublic map[string]netip.Addr, _ error) {
	var ids []string
	primary := map[string]netip.Addr{}
	for _, i := range instances {
		ids, primary[i.ID] = append(ids, i.Interfaces...), i.PrivateIP
	}
	interfaces, err := ec2.Interfaces.Among(ctx, rx, ids)
	if err != nil {
		return nil, nil, err
	}
	public, err := ec2.AddressesOfInterfaces(ctx, rx, ids)
	all, primaryPublic = map[string][]netip.Addr{}, map[string]netip.Addr{}
	for _, id := range ids {
		n := interfaces[id]
		if n == nil {
			continue
		}
		delete(interfaces, id) // a terminated instance may still name it
		own := slices.Concat(all[n.InstanceID], []netip.Addr{n.PrivateIP}, n.Secondary, n.IPv6)
		for _, a := range public[id] {
			own = append(own, a.IP)
			if a.PrivateIP == primary[n.InstanceID] {
				primaryPublic[n.InstanceID] = a.IP
			}
		}
		all[n.InstanceID] = slices.DeleteFunc(own, func(a netip.Addr) bool { return !a.IsValid() })
	}
	return all, primaryPublic, err
}

// getInstance answers GET /instances/{id}.
func (s *Server) getInstance(r *http.Request) (d InstanceDetail, err error) {
	ctx := r.Context()
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		i, err := findInstance(ctx, rx, r.PathValue("id"))
		if err != nil {
			return err
		}
		list, err := listed(ctx, rx, i)
		if err != nil {
			return err
		}
		d = InstanceDetail{ListedInstance: list[0], Image: i.ImageID, Vpc: i.VpcID, Subnet: i.SubnetID, Spot: i.IsSpot()}
		if d.Migration, err = lastMigration(ctx, rx, &i); err != nil {
			return err
		}
		if i.Disposable() {
			d.MigrationObstacle = isReplaced
		} else if d.MigrationObstacle, err = ec2.MigrationObstacle(ctx, rx, i); err != nil {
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

// listInstancesOnNode answers GET /nodes/{name}/instances. Unlike GET /instances, it leaves out terminated ones.
func (s *Server) listInstancesOnNode(r *http.Request) (list []ListedInstance, err error) {
	ctx := r.Context()
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		all, err := ec2.InstancesOnNode(ctx, rx, r.PathValue("name"))
		if err == nil {
			list, err = listed(ctx, rx, all...)
		}
		return err
	})
	return list, err
}
