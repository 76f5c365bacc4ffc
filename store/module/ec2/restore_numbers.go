package ec2

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"eucad/store"
	"eucad/store/sql/sqlite"
)

const (
	// vniSetting holds the highest VNI that hosts may know although the store does not.
	vniSetting = "last-vni"

	// unknownVNIs is how many VPCs may have been created in a store that is lost. VNIs have 24 bits.
	unknownVNIs = 1 << 14
)

// skipUsedVNIs keeps a new VPC from joining the network of one that the restored records lack.
func skipUsedVNIs(ctx context.Context, r *store.Restoration) error {
	var own, newest int64
	err := r.Row(ctx, lastVNI).Scan(&own)
	if !r.ReadNewest(func(c *sqlite.Conn) error { return c.Row(lastVNI).Scan(&newest) }) || !r.Last {
		newest = max(own, newest) + unknownVNIs
	}
	return cmp.Or(err, r.PutSetting(ctx, vniSetting, strconv.FormatInt(max(own, newest), 10)))
}

// hostsAddressesSetting lists the public addresses that hosts may use until a store.Rewind ends.
const hostsAddressesSetting = "hosts-addresses"

// skipUsedAddresses keeps the public addresses of later interfaces from being allocated again.
func skipUsedAddresses(ctx context.Context, r *store.Restoration) error {
	var later string
	r.ReadNewest(func(c *sqlite.Conn) error {
		return c.Row(`SELECT COALESCE(group_concat(ip, ' '), '') FROM (SELECT ip FROM address
			UNION SELECT value FROM setting WHERE key = ?)`, hostsAddressesSetting).Scan(&later)
	})
	return cmp.Or(r.PutSetting(ctx, hostsAddressesSetting, ""), ReserveAddresses(ctx, r.Tx, parseAddresses(later)))
}

// ReserveAddresses keeps those that the store lacks out of the pools, until a store.Rewind ends.
func ReserveAddresses(ctx context.Context, tx store.Tx, used []netip.Addr) error {
	text, err := tx.Setting(ctx, hostsAddressesSetting)
	before := strings.Fields(text)
	all := slices.Clone(before)
	for _, ip := range used {
		_, own, findErr := FindAddress(ctx, tx.Rx, ip)
		if err = cmp.Or(err, findErr); !own && ip.IsValid() {
			all = append(all, ip.String())
		}
	}
	if all = slices.Compact(slices.Sorted(slices.Values(all))); err != nil || len(all) == len(before) {
		return err
	}
	return tx.PutSetting(ctx, hostsAddressesSetting, strings.Join(all, " "))
}

// parseAddresses leaves out damaged ones.
func parseAddresses(text string) (all []netip.Addr) {
	for word := range strings.FieldsSeq(text) {
		if ip, err := netip.ParseAddr(word); err == nil {
			all = append(all, ip)
		}
	}
	return all
}

// keepHostsAddresses takes those addresses out of a pool.
func keepHostsAddresses(ctx context.Context, tx store.Tx, o *pool) error {
	if w, err := tx.Rewind(ctx); w == nil {
		return err
	}
	all, err := tx.Setting(ctx, hostsAddressesSetting)
	for _, ip := range parseAddresses(all) {
		o.keep(netip.PrefixFrom(ip, ip.BitLen()))
	}
	return err
}
