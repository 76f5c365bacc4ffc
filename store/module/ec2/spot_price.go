package ec2

import (
	"context"
	"fmt"
	"math"
	"time"

	"eucad/store"
	"eucad/store/cloud"
)

// A SpotPrice is the hourly price of an instance type in a zone, from a time on.
type SpotPrice struct {
	Type, Zone string
	At         time.Time
	Price      float64
	OnDemand   float64
}

// millionths returns a price as it is stored: with the six decimals that EC2 shows.
func millionths(price float64) int64 { return int64(math.Round(min(price, 1e12) * 1e6)) }

// Set makes the price a fraction of an on-demand price, and reports whether that is a change.
func (p *SpotPrice) Set(onDemand, fraction float64) bool {
	was := *p
	p.OnDemand = float64(millionths(onDemand)) / 1e6
	p.Price = float64(millionths(p.OnDemand*fraction)) / 1e6
	return *p != was
}

// CurrentSpotPrice returns the current price of a type in a zone. It is 0 until one is stored.
func CurrentSpotPrice(ctx context.Context, rx store.Rx, instanceType, zone string) (SpotPrice, error) {
	all, err := SpotPrices(ctx, rx, instanceType, zone, time.UnixMilli(math.MaxInt64), 1)
	if err != nil || len(all) == 0 {
		return SpotPrice{Type: instanceType, Zone: zone}, err
	}
	return all[0], nil
}

// SpotPrices returns the last prices of a type in a zone up to a time, newest first.
func SpotPrices(
	ctx context.Context, rx store.Rx, instanceType, zone string, until time.Time, limit int,
) (all []SpotPrice, err error) {
	rows, err := rx.Query(ctx, `SELECT at, price, on_demand FROM spot_price WHERE type = ? AND zone = ? AND at <= ?
		ORDER BY at DESC LIMIT ?`, instanceType, zone, until.UnixMilli(), limit)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		p := SpotPrice{Type: instanceType, Zone: zone}
		var at, price, onDemand int64
		if err := rows.Scan(&at, &price, &onDemand); err != nil {
			return nil, err
		}
		p.At, p.Price, p.OnDemand = time.UnixMilli(at).UTC(), float64(price)/1e6, float64(onDemand)/1e6
		all = append(all, p)
	}
	return all, rows.Err()
}

// HasSpotPrices reports whether any price is stored.
func HasSpotPrices(ctx context.Context, rx store.Rx) (some bool, err error) {
	err = rx.Row(ctx, `SELECT EXISTS (SELECT 1 FROM spot_price)`).Scan(&some)
	return some, err
}

// SpotHistory is how long prices are kept, as on EC2. Charges do not depend on it: the usage ledger has its own copy.
const SpotHistory = 90 * 24 * time.Hour

var spotOutbid = SpotRequests.Where(
	"id IN (SELECT id FROM spot_request WHERE bid_type = ? AND max_price > 0 AND max_price < ?)")

// SetSpotPrice makes p the current price, and interrupts the instances whose maximum price it exceeds.
func SetSpotPrice(ctx context.Context, tx store.Tx, p SpotPrice) error {
	was, err := CurrentSpotPrice(ctx, tx.Rx, p.Type, p.Zone)
	if err != nil || was.Price == p.Price && was.OnDemand == p.OnDemand {
		return err
	}
	at := max(tx.Now().UnixMilli(), was.At.UnixMilli()) // the clock may have been set back
	if err := tx.Exec(ctx, `INSERT INTO spot_price (type, zone, at, price, on_demand)
		VALUES (?, ?, ?, ?, ?) ON CONFLICT (type, zone, at) DO UPDATE SET price = excluded.price,
		on_demand = excluded.on_demand`, p.Type, p.Zone, at, millionths(p.Price), millionths(p.OnDemand)); err != nil {
		return err
	}
	// The price that was in effect when the history begins stays.
	if err := tx.Exec(ctx, `DELETE FROM spot_price WHERE type = ?1 AND zone = ?2
		AND at < (SELECT MAX(at) FROM spot_price WHERE type = ?1 AND zone = ?2 AND at <= ?3)`,
		p.Type, p.Zone, at-SpotHistory.Milliseconds()); err != nil {
		return err
	}
	MeterSpotPrice(tx, p.Zone, p.Type, p.Price)
	outbid, err := SpotRequests.Query(ctx, tx, spotOutbid, p.Type, millionths(p.Price))
	if err != nil {
		return err
	}
	for _, r := range outbid {
		if err := InterruptOutbid(ctx, tx, &r, p); err != nil {
			return err
		}
	}
	return nil
}

// InterruptOutbid interrupts the instance of r, if it runs in the zone of p and p exceeds its maximum price.
func InterruptOutbid(ctx context.Context, tx store.Tx, r *cloud.SpotRequest, p SpotPrice) error {
	if r.InstanceState != cloud.Running || r.Zone != p.Zone || r.MaxPrice == 0 || p.Price <= r.MaxPrice {
		return nil
	}
	i, err := Instances.Get(ctx, tx, r.AccountID, r.InstanceID)
	if err != nil {
		return err
	}
	why := fmt.Sprintf("the Spot price %f exceeds its maximum price %f", p.Price, r.MaxPrice)
	return Interrupt(ctx, tx, &i, cloud.CausePrice, why)
}
