package periodic

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/s3"
	"eucad/net/dns/hosted"
	"eucad/net/dns/record"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
	"eucad/store/module/acm"
	"eucad/store/module/ec2"
	"eucad/store/module/route53"
)

func readCertificates(ctx context.Context, rx store.Rx, b *batch) error {
	all, err := acm.Certificates.All(ctx, rx)
	for _, c := range all {
		if c.Status(rx.Now()) == acm.Issued {
			put := b.resource(c.AccountID, "AWS/CertificateManager", "CertificateArn", c.ARN)
			put("DaysToExpiry", "None", float64(c.DaysLeft(rx.Now())))
		}
	}
	return err
}

// readHealthChecks evaluates the checks with the name servers' own code.
func readHealthChecks(ctx context.Context, rx store.Rx, b *batch) error {
	all, err1 := route53.HealthChecks.All(ctx, rx)
	reported, err2 := route53.Statuses.All(ctx, rx)
	statuses, checks := map[string]route53.Status{}, map[string]*hosted.Check{}
	for _, s := range reported {
		statuses[s.ID] = s
	}
	for _, h := range all {
		status := statuses[h.ID]
		checks[h.ID] = &hosted.Check{HealthCheck: h.Config, Failing: !status.Healthy()}
	}
	var catalog hosted.Catalog
	catalog.Apply(hosted.Data{Checks: checks})
	passing := func(ids ...string) (n float64) {
		for _, id := range ids {
			if catalog.Passes(id) {
				n++
			}
		}
		return n
	}
	for _, h := range all {
		put, status := b.resource(h.AccountID, "AWS/Route53", "HealthCheckId", h.ID), statuses[h.ID]
		if put("HealthCheckStatus", "None", passing(h.ID)); h.Config.Type == record.Calculated {
			put("ChildHealthCheckHealthyCount", "Count", passing(h.Config.Children...))
		} else if !h.Config.Disabled {
			put("HealthCheckPercentageHealthy", "Percent", status.PercentHealthy())
		}
	}
	return cmp.Or(err1, err2)
}

func readReservations(ctx context.Context, rx store.Rx, b *batch) error {
	all, err := ec2.CapacityReservations.All(ctx, rx)
	for _, r := range all {
		if r.State != cloud.ReservationActive {
			continue
		}
		used, available, err := ec2.SlotCounts(ctx, rx, r.ID)
		if err != nil {
			return err
		}
		put := b.resource(r.AccountID, "AWS/EC2CapacityReservations", "CapacityReservationId", r.ID)
		put("UsedInstanceCount", "Count", float64(used))
		put("AvailableInstanceCount", "Count", float64(available))
		put("TotalInstanceCount", "Count", float64(r.Count))
		put("InstanceUtilization", "Percent", float64(100*used)/float64(max(r.Count, 1)))
	}
	return err
}

func readFleets(ctx context.Context, rx store.Rx, b *batch) error {
	all, err := ec2.OpenFleets(ctx, rx)
	for _, f := range all {
		var config wire.CreateFleetInput
		if err := json.Unmarshal(f.Config, &config); err != nil {
			return fmt.Errorf("%s: %w", f.ID, err)
		}
		target := float64(query.Val(query.Val(config.TargetCapacitySpecification).TotalTargetCapacity))
		put, fulfilled := b.resource(f.AccountID, "AWS/EC2Spot", "FleetRequestId", f.ID), f.Capacity(true)+f.Capacity(false)
		put("TargetCapacity", "Count", target)
		put("FulfilledCapacity", "Count", fulfilled)
		put("PendingCapacity", "Count", max(target-fulfilled, 0))
	}
	return err
}

func readVCPUs(ctx context.Context, rx store.Rx, b *batch) error {
	for market, quota := range map[string]string{"OnDemand": cloud.QuotaVCPUs, "Spot": cloud.QuotaSpotVCPUs} {
		used, err := ec2.UseByAccount(ctx, rx, quota)
		owners, ownersErr := store.Accounts.Among(ctx, rx, slices.Collect(maps.Keys(used)))
		if err := cmp.Or(err, ownersErr); err != nil {
			return err
		}
		for account, n := range used {
			if a := owners[account]; a != nil && a.Tenant != "" { // service guests have a quota of their own
				continue
			}
			put := b.resource(account, "AWS/Usage", "Service", "EC2", "Type", "Resource", "Resource", "vCPU",
				"Class", "Standard/"+market)
			put("ResourceCount", "None", float64(n))
		}
	}
	return nil
}

func (p *Publisher) readBuckets(ctx context.Context, b *batch) error {
	for _, bucket := range p.objects.Buckets("") {
		count, sizes, err := s3.MeasureBucket(ctx, p.objects, bucket)
		if err != nil {
			return err
		}
		put := func(storageType, metric, unit string, n int64) {
			b.resource(bucket.Owner, "AWS/S3", "BucketName", bucket.Name, "StorageType", storageType)(metric, unit, float64(n))
		}
		if count > 0 { // as on AWS, an empty bucket has no metrics
			put("AllStorageTypes", "NumberOfObjects", "Count", count)
		}
		for storageType, size := range sizes {
			put(storageType, "BucketSizeBytes", "Bytes", size)
		}
	}
	return nil
}

// readCharges adds up the month so far.
func (p *Publisher) readCharges(ctx context.Context, b *batch) error {
	prices, err := p.prices.Load()
	if err != nil || prices.Currency == "" {
		return nil // eucad doctor reports both
	}
	year, month, _ := b.time.UTC().Date()
	costs := map[string]float64{}
	err = p.db.Usage(ctx, "", time.Date(year, month, 1, 0, 0, 0, 0, time.UTC), b.time, func(u usage.Use) {
		costs[u.Account] += prices.Cost(u)
	})
	if err != nil {
		return err
	}
	return p.db.Read(ctx, func(rx store.Rx) error {
		accounts, err := rx.Tenants(ctx)
		for _, a := range accounts {
			if cost, used := costs[a.ID]; used {
				put := b.resource(a.ID, "AWS/Billing", "Currency", prices.Currency)
				put("EstimatedCharges", "None", math.Round(100*cost)/100)
			}
		}
		return err
	})
}
