package frontend

import (
	"context"

	"eucad/roles/frontend/upkeep"
	"eucad/store/base/metric"
	"eucad/store/object"
	"eucad/store/schema"
)

// openTraffic opens the databases of messages and telemetry.
func (f *FrontEnd) openTraffic(ctx context.Context, objects *object.Store) error {
	messages, err := upkeep.Open(ctx, schema.Messages(), f.cfg, f.opt.Term, f.db, objects)
	if err != nil {
		return err
	}
	telemetry, err := upkeep.Open(ctx, schema.Telemetry(), f.cfg, f.opt.Term, f.db, objects)
	if err != nil {
		return err
	}
	f.Messages, f.Telemetry, f.upkeep = messages.DB, telemetry.DB, []*upkeep.Keeper{messages, telemetry}
	return nil
}

func (f *FrontEnd) trafficGauges(set metric.Set) {
	for _, k := range f.upkeep {
		up := 0.0
		if k.DB.Up() {
			up = 1
		}
		set(metric.DatabaseUp, up, string(k.DB.Name))
		set(metric.DatabaseBytes, float64(k.DB.Size()), string(k.DB.Name))
	}
}
