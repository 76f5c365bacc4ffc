package store

import (
	"cmp"
	"context"
	"net/netip"

	"eucad/store/cloud"
)

// Clusters are the zones of the cloud and their heads, by zone.
var Clusters = BuildTable(
	Noun{Kind: KindCluster, Describe: "DescribeAvailabilityZones"},
	func(c *cloud.Cluster) (id, account string) { return c.Zone, "" }).
	stated(func(k *cloud.Cluster) string { return "has the head " + cmp.Or(k.Head, "none") }).Table()

// PublicRange returns where interfaces in a zone get public addresses from: the
// zone's own range, or else that of the cloud.
func (rx Rx) PublicRange(ctx context.Context, zone string, ofCloud netip.Prefix) (cloud.PublicRange, error) {
	c, _, err := Clusters.Find(ctx, rx, zone)
	if err == nil && c.PublicRange.IsValid() {
		return cloud.PublicRange{Zone: zone, Prefix: c.PublicRange}, nil
	}
	return cloud.PublicRange{Prefix: ofCloud}, err
}

// PublicRanges returns all that there are: the cloud's, and then those of zones.
func (rx Rx) PublicRanges(ctx context.Context, ofCloud netip.Prefix) ([]cloud.PublicRange, error) {
	var out []cloud.PublicRange
	if ofCloud.IsValid() {
		out = append(out, cloud.PublicRange{Prefix: ofCloud})
	}
	all, err := Clusters.All(ctx, rx)
	for _, c := range all {
		if c.PublicRange.IsValid() {
			out = append(out, cloud.PublicRange{Zone: c.Zone, Prefix: c.PublicRange})
		}
	}
	return out, err
}
