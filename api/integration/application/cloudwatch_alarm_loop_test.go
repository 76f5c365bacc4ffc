package application

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store/base/clock"
	"eucad/store/module/series"
)

// slowDown makes each read of a metric in an AWS/ namespace take ten seconds.
func (s *alarmSite) slowDown() {
	s.FrontEnd().Series.SetCoverage(func(ctx context.Context, _ series.Key, _, _ time.Time) (series.Gaps, error) {
		clock.Sleep(ctx, clock.System, 10*time.Second)
		return nil, nil
	})
}

func TestCostlyQueriesDoNotStopOtherAccounts(t *testing.T) {
	withAlarms(t, func(s *alarmSite) {
		s.slowDown()
		start := time.Now()
		var queries sync.WaitGroup
		defer queries.Wait()
		for range 6 {
			queries.Go(func() {
				s.Other.JSON("cloudwatch:GetMetricStatistics", fmt.Sprintf(`{"Namespace": "AWS/Slow", "MetricName": "m",
					"Period": 60, "Statistics": ["Sum"], "StartTime": %d, "EndTime": %d}`, start.Unix()-60, start.Unix())).OK()
			})
		}
		synctest.Wait()
		if s.Root.Query("cloudwatch:ListMetrics").OK(); time.Since(start) >= 10*time.Second {
			s.t.Error("a query waited for those of another account")
		}
	})
}

func TestCostlyAlarmsDoNotStopOtherAccounts(t *testing.T) {
	withAlarms(t, func(s *alarmSite) {
		s.slowDown()
		for i := range 20 {
			putAlarm(s.Other, fmt.Sprint(i), `"Namespace": "AWS/SQS", "MetricName": "SentMessageSize"`).OK()
		}
		putAlarm(s.Root, "busy", "").OK()
		s.play("9", "9")
		s.expect("busy", "ALARM")

		putAlarm(s.Other, "long", mathOf("load"+strings.Repeat("+1", 249))).OK()
		putAlarm(s.Other, "long", mathOf("load"+strings.Repeat("+1", 250))).Fails("ValidationError", "terms")
	})
}
