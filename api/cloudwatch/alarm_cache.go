package cloudwatch

import (
	"context"
	"time"

	"eucad/store"
	"eucad/store/module/cloudwatch"
)

// An alarmCache holds all alarms in compiled form, and follows the store's change feed.
type alarmCache struct {
	alarms   map[string]*cachedAlarm // by ARN; nil until they are loaded
	rev      uint64                  // of the store
	alarmRev uint64                  // its RevOf alarms

	highResolution map[string]*cachedAlarm
	stale          map[string]bool      // the composite alarms that need an evaluation
	deadlines      map[string]time.Time // of suppressions
}

type cachedAlarm struct {
	*cloudwatch.Alarm
	condition *cloudwatch.Condition // of a metric alarm
	rule      *cloudwatch.Rule      // of a composite alarm
	evaluated time.Time             // the end of the last evaluation range that gave a verdict
}

func (c *alarmCache) find(arn string) *cloudwatch.Alarm {
	if a := c.alarms[arn]; a != nil {
		return a.Alarm
	}
	return nil
}

// refresh reads the alarms that have changed.
func (c *alarmCache) refresh(ctx context.Context, db *store.DB) error {
	rev := db.Rev() // first, so that a commit in between is read again rather than missed
	if alarmRev := db.RevOf(cloudwatch.KindAlarm); c.alarms == nil || alarmRev != c.alarmRev {
		var changed map[string]*cloudwatch.Alarm
		err := db.Read(ctx, func(rx store.Rx) (err error) {
			changed, err = c.changes(ctx, rx)
			return err
		})
		if err != nil {
			return err
		}
		if c.alarms == nil {
			c.alarms, c.highResolution = map[string]*cachedAlarm{}, map[string]*cachedAlarm{}
			c.stale, c.deadlines = map[string]bool{}, map[string]time.Time{}
		}
		for arn, a := range changed {
			db.Troubles().Note("the alarm "+arn, c.set(arn, a), "its owner can update or delete it")
		}
		for _, a := range changed {
			c.invalidate(a)
		}
		c.alarmRev = alarmRev
	}
	c.rev = rev
	return nil
}

// changes returns the alarms that may differ from the cached ones. Those that are gone are nil.
func (c *alarmCache) changes(ctx context.Context, rx store.Rx) (map[string]*cloudwatch.Alarm, error) {
	changed := map[string]*cloudwatch.Alarm{}
	if len(c.alarms) > 0 {
		if arns, complete := cloudwatch.ChangedAlarms(ctx, rx, c.rev); complete {
			found, err := cloudwatch.Alarms.Among(ctx, rx, append([]string{}, arns...))
			for _, arn := range arns {
				changed[arn] = found[arn]
			}
			return changed, err
		}
	}
	for arn := range c.alarms {
		changed[arn] = nil
	}
	all, err := cloudwatch.Alarms.All(ctx, rx)
	for _, a := range all {
		changed[a.ARN] = &a
	}
	return changed, err
}

func (c *alarmCache) set(arn string, a *cloudwatch.Alarm) (err error) {
	delete(c.alarms, arn)
	delete(c.highResolution, arn)
	delete(c.stale, arn)
	delete(c.deadlines, arn)
	if a == nil {
		return nil
	}
	cached := &cachedAlarm{Alarm: a}
	if a.Config.Composite != nil {
		cached.rule, err = cloudwatch.ParseRule(a.Config.Composite.Rule)
	} else if cached.condition, err = a.Config.Metric.Compile(); err == nil {
		cached.condition.Suspensions = a.Suspensions
	}
	if err != nil {
		return err
	}
	if c.alarms[arn] = cached; cached.condition != nil && cached.condition.Interval() < time.Minute {
		c.highResolution[arn] = cached
	}
	if !a.Suppression.Until.IsZero() {
		c.deadlines[arn] = a.Suppression.Until
	}
	return nil
}

// invalidate marks an alarm, if it is composite, and all of its ancestors as stale.
func (c *alarmCache) invalidate(a *cloudwatch.Alarm) {
	if a == nil || c.stale[a.ARN] || c.alarms[a.ARN] == nil {
		return
	}
	if a.Config.Composite != nil {
		c.stale[a.ARN] = true
	}
	for _, name := range a.Parents {
		c.invalidate(c.find(a.Sibling(name)))
	}
}
