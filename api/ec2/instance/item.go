package instance

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"eucad/api/ec2/action"
	"eucad/api/ec2/group"
	"eucad/api/ec2/instance/summary"
	"eucad/api/ec2/network"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// An instanceItem is an instance with all that describing it takes. It does
// not change once it is made.
type instanceItem struct {
	cloud.Instance // without UserData, which may be large and is never described
	cfg            *action.Config
	key            string
	nics           []network.NIC // by device index
	tags           []cloud.Tag
	privateName    string // DNS names; "" for none
	publicName     string
	summary        summary.Instance
	encoded        *encodedItem // nil unless the item is in a view within viewEncoded
}

// An encodedItem follows from its item, and doubles its size.
type encodedItem struct {
	xml    []byte // the instance as an element of instancesSet, without <item>
	tagged map[string]string
}

// instanceKey orders instances by age; those of a reservation follow each
// other, by launch index.
func instanceKey(i *cloud.Instance) string {
	return fmt.Sprintf("%013x %s %06d", i.Created.UnixMilli(), i.ReservationID, i.LaunchIndex)
}

// newItem returns the item of i, and encodes it if asked to.
func (s *Server) newItem(i cloud.Instance, nics []network.NIC, tags []cloud.Tag, encode bool) *instanceItem {
	it := s.bareItem(i, nics, tags)
	w := s.wireInstance(it)
	it.privateName, it.publicName = *w.PrivateDnsName, *w.PublicDnsName
	if len(nics) > 0 && nics[0].PrivateName == it.privateName {
		it.privateName = nics[0].PrivateName // one copy is enough
	}
	it.summary = summary.Of(&w)
	it.summary.Impaired = i.Impaired || i.Unresponsive()
	if encode {
		it.encoded = &encodedItem{w.AppendXML(make([]byte, 0, 4096)), it.tagMap()}
	}
	return it
}

func (it *instanceItem) tagMap() map[string]string {
	if it.encoded != nil {
		return it.encoded.tagged
	}
	if len(it.tags) == 0 {
		return nil
	}
	tagged := make(map[string]string, len(it.tags))
	for _, t := range it.tags {
		tagged[t.Key] = t.Value
	}
	return tagged
}

// appendItem appends the instance as an element of instancesSet, without <item>.
func (s *Server) appendItem(b []byte, it *instanceItem) []byte {
	if it.encoded != nil {
		return append(b, it.encoded.xml...)
	}
	w := s.wireInstance(it)
	return w.AppendXML(b)
}

// shownState returns the state that the owner sees. An instance that is shut down for an image is rebooting, as EC2
// calls it, and keeps its place, so it must not be changed like a stopped one.
func shownState(i *cloud.Instance) cloud.InstanceState {
	if i.Imaging != "" && !i.Ending() {
		return cloud.Running
	}
	return i.State
}

// bareItem returns the item of i for those who have no use for its XML.
func (s *Server) bareItem(i cloud.Instance, nics []network.NIC, tags []cloud.Tag) *instanceItem {
	i.UserData, i.SealedData = nil, nil
	i.State = shownState(&i)
	if i.State == cloud.Terminated { // EC2 forgets its network: filters must not find it by that
		i.VpcID, i.SubnetID, i.PrivateIP = "", "", netip.Addr{}
		i.Profile = nil
	}
	slices.SortFunc(nics, func(a, b network.NIC) int { return int(a.DeviceIndex - b.DeviceIndex) })
	it := &instanceItem{Instance: i, cfg: &s.Cfg, key: instanceKey(&i), nics: nics, tags: tags}
	for n := range nics {
		nics[n].PrivateName = cloud.PrivateName(nics[n].PrivateIP, s.Cfg.Region)
	}
	return it
}

// Size implements index.Item.
func (it *instanceItem) Size() int {
	size := len(it.summary.Text) + 1536 + 640*len(it.nics) + 128*len(it.tags)
	if e := it.encoded; e != nil {
		size += cap(e.xml) + 128*len(e.tagged)
	}
	return size
}

// readItem reads what i needs besides itself, one query for each kind.
func (s *Server) readItem(
	ctx context.Context, rx store.Rx, i cloud.Instance, names group.Names, encode bool,
) (*instanceItem, error) {
	enis, err := ec2.InterfacesOfInstance(ctx, rx, i.ID)
	if err != nil {
		return nil, err
	}
	nics := make([]network.NIC, len(enis))
	for n, eni := range enis {
		nics[n].Interface = eni
		if nics[n].Addresses, err = ec2.AddressesOfInterface(ctx, rx, eni.ID); err != nil {
			return nil, err
		}
		if nics[n].GroupSet, err = names.Of(ctx, rx, i.AccountID, eni.Groups); err != nil {
			return nil, err
		}
	}
	tags, err := rx.Tags(ctx, i.AccountID, "", i.ID)
	if err != nil {
		return nil, err
	}
	return s.newItem(i, nics, tags, encode), nil
}

// readItems reads the named instances of the caller's, each of which must exist.
func (s *Server) readItems(ctx context.Context, ids []string) (items []*instanceItem, err error) {
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		if err := ec2.Preload(ctx, rx, ids); err != nil {
			return err
		}
		list, err := action.List(ctx, rx, ec2.Instances, ids...)
		if err != nil {
			return err
		}
		items, err = s.itemsOf(ctx, rx, list)
		return err
	})
	return items, err
}

// itemsOf reads the items of a few instances, and returns them by key.
func (s *Server) itemsOf(ctx context.Context, rx store.Rx, list []cloud.Instance) (items []*instanceItem, err error) {
	names := group.Names{}
	items = make([]*instanceItem, len(list))
	for n, i := range list {
		if items[n], err = s.readItem(ctx, rx, i, names, false); err != nil {
			return nil, err
		}
	}
	sortItems(items)
	return items, nil
}

func sortItems(items []*instanceItem) {
	slices.SortFunc(items, func(a, b *instanceItem) int { return strings.Compare(a.key, b.key) })
}
