package zones

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/acm"
	"eucad/store/module/elb"
	"eucad/store/module/route53"
)

// domainSetting holds the --domain of the last start.
const domainSetting = "domain"

// FollowDomain updates the rows that contain the cloud's domain, if that has changed. Names in use keep working.
func FollowDomain(ctx context.Context, tx store.Tx, site cloud.Site) error {
	former, err := EnsureSetting(ctx, tx, domainSetting, func() string { return site.Domain })
	if err != nil || former == site.Domain {
		return err
	}
	certificates, err := acm.Certificates.All(ctx, tx)
	var certified []route53.Domain
	for _, c := range certificates {
		for _, name := range c.Names {
			if c.CloudCA {
				certified = append(certified, route53.Domain{Name: name, AccountID: c.AccountID})
			}
		}
	}
	if err := cmp.Or(err, elb.ChangeDomain(ctx, tx, site), route53.ChangeDomain(ctx, tx, former, site, certified),
		tx.PutSetting(ctx, domainSetting, site.Domain)); err != nil {
		return fmt.Errorf("change --domain from %s to %s: %w", former, site.Domain, err)
	}
	slog.Info("the cloud's domain has changed; former names that are in use still resolve", "from", former,
		"to", site.Domain)
	return nil
}

// EnsureSetting returns what is kept under name, made when there is nothing.
func EnsureSetting(ctx context.Context, tx store.Tx, name string, fresh func() string) (string, error) {
	v, err := tx.Setting(ctx, name)
	if err == nil && v == "" {
		v = fresh()
		err = tx.PutSetting(ctx, name, v)
	}
	return v, err
}
