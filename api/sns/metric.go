package sns

import (
	"context"
	"log/slog"

	"eucad/api/delivery"
	"eucad/store/base/arn"
	"eucad/store/module/series"
)

func (s *server) record(topicARN, name, unit string, value int) {
	parsed := arn.Parse(topicARN)
	key := series.Key{Account: parsed.Account, Namespace: "AWS/SNS", Name: name,
		Dimensions: []series.Dimension{{Name: "TopicName", Value: parsed.Resource}}}
	s.Series.Record(key, unit, s.DB.Now(), series.Value(float64(value)))
}

func (s *server) recordPublication(t *topic, m *publication) {
	if m.duplicate {
		return
	}
	s.record(t.ARN, "NumberOfMessagesPublished", "Count", 1)
	s.record(t.ARN, "PublishSize", "Bytes", m.size())
	for _, why := range m.rejections {
		s.record(t.ARN, "NumberOfNotificationsFilteredOut-"+why, "Count", 1)
		if why == attributeScope || why == bodyScope {
			s.record(t.ARN, "NumberOfNotificationsFilteredOut", "Count", 1)
		}
	}
}

func (s *server) observe(_ context.Context, d *delivery.Delivery, r delivery.Result) {
	failed := 0
	if r.Err != nil {
		failed = 1
		slog.Debug("notification not delivered", "account", d.Account, "subscription", d.Target, "err", r.Err)
	}
	if d.Note == nil { // a request for confirmation
		return
	}
	s.record(d.SourceARN, "NumberOfNotificationsDelivered", "Count", 1-failed)
	s.record(d.SourceARN, "NumberOfNotificationsFailed", "Count", failed)
	if r.DeadLettered {
		s.record(d.SourceARN, "NumberOfNotificationsRedrivenToDlq", "Count", 1)
	} else if r.DeadLetterErr != nil {
		s.record(d.SourceARN, "NumberOfNotificationsFailedToRedriveToDlq", "Count", 1)
	}
}
