package route53

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"eucad/api/route53/wire"
	"eucad/api/service"
	"eucad/net/dns/record"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/route53"
)

const zonesPerPage = 100

// pageOfZones returns the current page of the caller's zones that match.
func pageOfZones(ctx context.Context, rx store.Rx, match func(*route53.Zone) bool) ([]route53.Zone, error) {
	zones, err := route53.Zones.List(ctx, rx, service.Account(ctx))
	if err != nil {
		return nil, err
	}
	return service.PageOf(ctx, slices.DeleteFunc(zones, func(z route53.Zone) bool { return !match(&z) }),
		func(z *route53.Zone) string { return z.ID })
}

func (s *server) listZones(
	ctx context.Context, rx store.Rx, in *wire.ListHostedZonesInput,
) (*wire.ListHostedZonesOutput, error) {
	in.MaxItems = pageSize(in.MaxItems, zonesPerPage)
	zones, err := pageOfZones(ctx, rx, func(z *route53.Zone) bool { return z.Private || in.HostedZoneType == nil })
	return &wire.ListHostedZonesOutput{HostedZones: service.Convert(zones, wireZone), Marker: in.Marker,
		MaxItems: in.MaxItems}, err
}

func (s *server) listZonesByVPC(
	ctx context.Context, rx store.Rx, in *wire.ListHostedZonesByVPCInput,
) (*wire.ListHostedZonesByVPCOutput, error) {
	in.MaxItems = pageSize(in.MaxItems, zonesPerPage)
	zones, err := pageOfZones(ctx, rx, func(z *route53.Zone) bool { return slices.Contains(z.Vpcs, *in.VPCId) })
	summaries := service.Convert(zones, func(z *route53.Zone) wire.HostedZoneSummary {
		return wire.HostedZoneSummary{HostedZoneId: &z.ID, Name: new(record.Format(z.Name)),
			Owner: &wire.HostedZoneOwner{OwningAccount: &z.AccountID}}
	})
	return &wire.ListHostedZonesByVPCOutput{HostedZoneSummaries: summaries, MaxItems: in.MaxItems},
		cmp.Or(s.checkRegion(*in.VPCRegion), err)
}

func (s *server) listZonesByName(
	ctx context.Context, rx store.Rx, in *wire.ListHostedZonesByNameInput,
) (*wire.ListHostedZonesByNameOutput, error) {
	var start string
	if in.DNSName != nil {
		name, err := record.Normalize(*in.DNSName)
		if err != nil {
			return nil, cloud.Faultf("InvalidDomainName", encountered, err, cloud.Clip(*in.DNSName))
		}
		start = route53.SortKey(name) + " " + zoneID(in.HostedZoneId)
	} else if in.HostedZoneId != nil {
		return nil, invalid("HostedZoneId requires DNSName.")
	}
	zones, err := route53.Zones.List(ctx, rx, service.Account(ctx))
	following := map[string]*route53.Zone{}
	for _, z := range zones {
		if key := route53.SortKey(z.Name) + " " + z.ID; key >= start {
			following[key] = &z
		}
	}
	out := &wire.ListHostedZonesByNameOutput{DNSName: in.DNSName, HostedZoneId: in.HostedZoneId,
		MaxItems: pageSize(in.MaxItems, zonesPerPage)}
	keys, size := slices.Sorted(maps.Keys(following)), int(*out.MaxItems)
	if out.IsTruncated = new(len(keys) > size); *out.IsTruncated {
		next := following[keys[size]]
		out.NextDNSName, out.NextHostedZoneId, keys = new(record.Format(next.Name)), &next.ID, keys[:size]
	}
	out.HostedZones = service.Convert(keys, func(key *string) wire.HostedZone { return wireZone(following[*key]) })
	return out, err
}
