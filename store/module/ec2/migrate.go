package ec2

import (
	"context"
	"errors"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
)

// sealPlaintext encrypts the user data that an early release stored, and deletes its console output, which is kept for
// an hour at most.
func sealPlaintext(ctx context.Context, tx store.Tx) error {
	all, err := Instances.All(ctx, tx)
	for _, i := range all {
		if i.UserData != nil && err == nil {
			err = Instances.Put(ctx, tx, i)
		}
	}
	return errors.Join(err, tx.Exec(ctx, `DELETE FROM console`))
}

var migrations = []store.DataMigration{
	store.MigrateRows("launch-template-data", TemplateVersions, sealTemplateVersion).Erasing(),
	store.MigrateRows("zone-heads", Clusters, listHeads),
	store.MigrateRows("image-imds-support", Images, markIMDSv2),
	store.MigrateRows("block-public-images", store.Accounts, blockPublicImages),
	store.MigrateRows("share-exemptions", store.Accounts, exemptRaisedQuotas),
	store.MigrateRows("flow-log-origins", FlowLogs, assumeFlowLogOrigin),
	store.MigrateRows("spot-request-origins", SpotRequests, assumeSpotOrigin),
	store.MigrateRows("fleet-origins", Fleets, assumeFleetOrigin),
}

// listHeads converts a zone of 0.9.0 or earlier, whose only head was also its volume server.
func listHeads(_ context.Context, _ store.Rx, c *cloud.Cluster) error {
	if c.Head != "" && len(c.Heads) == 0 {
		c.Heads = []cloud.Head{{Name: c.Head, Net: c.Net, Version: c.Version}}
	}
	if c.Head != "" && c.Volumes == nil {
		c.Volumes = &cloud.VolumePool{Servers: []string{c.Head}}
	}
	return nil
}

// markIMDSv2 marks the images that were pulled before their catalog entries had imds_support.
func markIMDSv2(_ context.Context, _ store.Rx, m *cloud.Image) error {
	if VendorRequiresIMDSv2(m) {
		m.ImdsSupport = "v2.0"
	}
	return nil
}

// VendorRequiresIMDSv2 reports whether an image was pulled from one of those entries.
func VendorRequiresIMDSv2(m *cloud.Image) bool {
	switch entry, _, _ := strings.Cut(m.Origin, " "); entry {
	case "almalinux-9", "amazon-linux-2023", "fedora-44", "ubuntu-24.04", "ubuntu-26.04":
		return true
	}
	return false
}

// blockPublicImages gives an account the default of new ones, unless it has a public image.
func blockPublicImages(ctx context.Context, rx store.Rx, a *cloud.Account) error {
	used, err := rx.Used(ctx, a.ID)
	a.BlockPublicImages = a.BlockPublicImages || used[cloud.QuotaPublicImages] == 0
	return err
}

// exemptRaisedQuotas keeps a raised quota usable. It used to lift the share of its data.
func exemptRaisedQuotas(_ context.Context, rx store.Rx, a *cloud.Account) error {
	for _, q := range rx.Quotas() {
		switch {
		case a.Limits.Set[q.Kind] <= q.Default:
		case q.Kind == "queue-bytes", q.Kind == "log-bytes", q.Kind == "custom-metric-bytes":
			a.Limits.Set[cloud.QuotaDatabaseShare] = cloud.NoLimit
		case q.Kind == cloud.QuotaObjects, q.Kind == cloud.QuotaSnapshotGiB, q.Service == "ebs" && q.Scale() > 1:
			a.Limits.Set[cloud.QuotaDiskShare] = cloud.NoLimit
		}
	}
	return nil
}

func assumeFlowLogOrigin(ctx context.Context, rx store.Rx, l *cloud.FlowLog) error {
	if l.Role == "" {
		return nil
	}
	return rx.AssumeOrigin(ctx, l.AccountID, &l.Origin)
}

func assumeSpotOrigin(ctx context.Context, rx store.Rx, r *cloud.SpotRequest) error {
	if r.Ended() || !r.Persistent && r.State != cloud.SpotOpen { // it launches no more
		return nil
	}
	return rx.AssumeOrigin(ctx, r.AccountID, &r.Origin)
}

func assumeFleetOrigin(ctx context.Context, rx store.Rx, f *cloud.Fleet) error {
	if f.Type == cloud.FleetInstant {
		return nil
	}
	return store.EditJSON(&f.Config, func(origin **cloud.Origin) error {
		return rx.AssumeOrigin(ctx, f.AccountID, origin)
	}, "Approval", "Origin")
}
