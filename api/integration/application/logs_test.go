package application

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"eucad/api/logs/wire"
	"eucad/api/service/servicetest"
	"eucad/store"
	"eucad/store/cloud/usage"
	"eucad/store/module/deletion"
)

const day = 24 * time.Hour

func TestGroups(t *testing.T) {
	run(t, func(t *testing.T, s *logsSite) {
		s.app("CreateLogGroup").Fails(exists)
		s.app("CreateLogGroup", "logGroupClass", "INFREQUENT_ACCESS").Fails(logsInvalid, "not supported")
		s.app("StartQuery").Fails("UnknownOperationException", "not supported")
		logsCall(s.Root, "CreateLogGroup", "logGroupName", "app/db", "tags", object{"a": "b"}).OK()
		token := logsCall(s.Root, "DescribeLogGroups", "limit", 1).OK(`"arn":"` + s.arn + `:*"`).Field("nextToken")
		for _, r := range []*servicetest.Response{
			logsCall(s.Root, "DescribeLogGroups", "nextToken", token),
			logsCall(s.Root, "DescribeLogGroups", "logGroupNamePrefix", "app/"),
			logsCall(s.Root, "DescribeLogGroups", "logGroupNamePattern", "db"),
			logsCall(s.Root, "ListLogGroups", "logGroupNamePattern", "^app/|other"),
		} {
			if r.OK().Field("logGroupName") != "app/db" {
				t.Errorf("want only app/db: %s", r.Body)
			}
		}
		logsCall(s.Other, "DescribeLogGroups").OK(`"logGroups":[]`)
		logsCall(s.Other, "FilterLogEvents", "logGroupIdentifier", s.arn).Fails(logsNotFound)

		s.app("TagLogGroup", "tags", object{"a": "1", "b": "2"}).OK()
		s.app("TagLogGroup", "tags", object{"aws:a": "1"}).Fails(logsInvalid)
		logsCall(s.Root, "UntagResource", "resourceArn", s.arn, "tagKeys", []string{"a"}).OK()
		logsCall(s.Root, "ListTagsForResource", "resourceArn", s.arn).OK(`{"b":"2"}`)

		logsCall(s.Root, "PutLogGroupDeletionProtection", "logGroupIdentifier", s.arn, "deletionProtectionEnabled", true).OK()
		s.app("DeleteLogGroup").Fails("ValidationException")
		s.web("DeleteLogStream").Fails("ValidationException")
	})
}

func TestStreamsAndFilters(t *testing.T) {
	run(t, func(t *testing.T, s *logsSite) {
		s.web("CreateLogStream").Fails(exists)
		s.app("CreateLogStream", "logStreamName", "db").OK()
		s.put(event(3*time.Second, "a"), event(time.Second, "c")).OK()
		s.app("PutLogEvents", "logStreamName", "db", "logEvents", []object{event(2*time.Second, "b"), event(0, "d")}).OK()
		for _, tt := range []struct {
			order         string
			descending    bool
			first, second string
		}{{"LogStreamName", false, "db", "web"}, {"LogStreamName", true, "web", "db"},
			{"LastEventTime", false, "web", "db"}, {"LastEventTime", true, "db", "web"}} {
			in := []any{"orderBy", tt.order, "descending", tt.descending, "limit", 1}
			token := s.app("DescribeLogStreams", in...).OK(`"` + tt.first + `"`).Field("nextToken")
			s.app("DescribeLogStreams", append(in, "nextToken", token)...).OK(`"` + tt.second + `"`)
		}
		s.app("DescribeLogStreams", "logStreamNamePrefix", "w", "limit", 1).OK(`"web"`)

		if s.filter("d", "nextToken", s.filter("abc", "limit", 3)) != nil {
			t.Error("the last page has a token")
		}
		s.filter("a", "nextToken", s.filter("dcb", "limit", 3, "startFromHead", false))
		s.filter("bc", "startTime", time.Now().UnixMilli()-2000, "endTime", time.Now().UnixMilli()-1000)
		s.filter("ad", "filterPattern", "?a ?d")
		s.filter("bd", "logStreamNamePrefix", "d")
		s.filter("ac", "logStreamNames", []string{"web", "none"})
		s.app("FilterLogEvents", "filterPattern", "{").Fails(logsInvalid)
		s.app("FilterLogEvents", "nextToken", "f/1").Fails(logsInvalid)
		s.web("DeleteLogStream").OK()
		s.web("GetLogEvents").Fails(logsNotFound)
		s.put(event(0, "e")).Fails(logsNotFound)
		s.filter("bd")
	})
}

func TestGetLogEventsTokens(t *testing.T) {
	run(t, func(t *testing.T, s *logsSite) {
		get := func(want string, members ...any) (backward, forward string) {
			t.Helper()
			var out wire.GetLogEventsOutput
			s.web("GetLogEvents", append(members, "limit", 2)...).Decode(&out)
			got := ""
			for _, e := range out.Events {
				got += *e.Message
			}
			if got != want {
				t.Errorf("%v = %q, want %q", members, got, want)
			}
			return *out.NextBackwardToken, *out.NextForwardToken
		}
		_, empty := get("")
		s.put(event(time.Second, "a"), event(0, "b"), event(0, "c")).OK()
		get("ab", "nextToken", empty)
		get("ab", "startFromHead", true)
		get("a", "endTime", time.Now().UnixMilli())
		older, end := get("bc")
		head, _ := get("a", "nextToken", older)
		sameHead, _ := get("", "nextToken", head)
		if _, sameEnd := get("", "nextToken", end); sameHead != head || sameEnd != end {
			t.Error("the tokens change at the ends of the stream")
		}
		s.restart()
		s.put(event(0, "d")).OK()
		get("d", "nextToken", end)
	})
}

func TestBatchLimits(t *testing.T) {
	run(t, func(t *testing.T, s *logsSite) {
		s.put(event(0, "a"), event(time.Second, "b")).Fails(logsInvalid, "chronological")
		s.put(event(2*day, "a"), event(0, "b")).Fails(logsInvalid, "24 hours")
		s.app("PutRetentionPolicy", "retentionInDays", 2).Fails(logsInvalid)
		s.app("PutRetentionPolicy", "retentionInDays", 3).OK()
		s.put(event(15*day, "a"), event(4*day, "b"), event(0, "c"), event(-3*time.Hour, "d")).
			OK(`{"expiredLogEventEndIndex":2,"tooNewLogEventStartIndex":3,"tooOldLogEventEndIndex":1}`)
		s.filter("c")
		largest := strings.Repeat("\x00", 1<<20-26)
		s.put(event(0, largest+"a")).Fails(logsInvalid, "too large")
		s.put(event(0, largest)).OK()
		s.filter(largest, "nextToken", s.filter("c"))
	})
}

func TestUpkeep(t *testing.T) {
	run(t, func(t *testing.T, s *logsSite) {
		s.put(event(2*day, "a")).OK()
		s.put(event(0, "b")).OK()
		s.put(event(0, "c")).OK()
		s.app("PutRetentionPolicy", "retentionInDays", 1).OK()
		s.filter("bc")
		time.Sleep(70 * time.Minute)
		if chunks := s.stored("chunk_id"); len(chunks) != 1 || len(chunks[0]) == 0 {
			t.Errorf("the segments are %q, want one chunk", chunks)
		}
		s.app("DeleteRetentionPolicy").OK()
		s.restart()
		s.filter("bc")
		used := map[string]float64{}
		s.Must(s.FrontEnd().DB().Usage(t.Context(), s.Root.Account, time.Now().Add(-day), time.Now().Add(day),
			func(u usage.Use) { used[u.What] += u.Amount * (1 << 30) }))
		if used[usage.LogIngestion] != 3*27 || used[usage.LogStorage] == 0 {
			t.Errorf("usage in bytes: %v", used)
		}

		recreate := func(segments int) {
			t.Helper()
			s.app("DeleteLogGroup").OK()
			s.app("CreateLogGroup").OK()
			s.filter("")
			if time.Sleep(time.Second); len(s.stored("chunk_id")) != segments {
				t.Errorf("the segments are %q, want %d", s.stored("chunk_id"), segments)
			}
		}
		s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
			_, err := deletion.AfterRestore(ctx, tx, false)
			return err
		}))
		recreate(1)
		s.Must(s.Write(t.Context(), deletion.Disable))
		recreate(0)
	})
}

func TestMetricFilters(t *testing.T) {
	run(t, func(t *testing.T, s *logsSite) {
		put := func(name, pattern string, m object) *servicetest.Response {
			m["metricNamespace"], m["metricName"] = "App", name
			return s.app("PutMetricFilter", "filterName", name, "filterPattern", pattern, "metricTransformations", []object{m})
		}
		put("Errors", "ERROR", object{"metricValue": "1", "defaultValue": 0}).OK()
		put("Time", "{$.ms > 0}", object{"metricValue": "$.ms", "dimensions": object{"Path": "$.path"}}).OK()
		put("Bad", "[a, b]", object{"metricValue": "$c"}).Fails(logsInvalid)
		put("Bad", "ERROR", object{"metricValue": "1", "dimensions": object{"Path": "$.path"}}).Fails(logsInvalid)
		s.put(event(0, "ERROR"), event(0, `{"ms": 5, "path": "/"}`), event(0, `{"ms": 7, "path": "/"}`),
			event(0, `{"ms": 1e300, "path": "/"}`), event(0, `{"ms": 9}`)).OK()
		s.app("DeleteMetricFilter", "filterName", "Errors").OK()
		s.put(event(0, "ERROR")).OK()
		want := func(namespace, name, dimension string, count, sum int) {
			t.Helper()
			now := time.Now().Unix()
			s.Root.JSON("cloudwatch:GetMetricStatistics", fmt.Sprintf(`{"Namespace": %q, "MetricName": %q, "Dimensions": [%s],
				"StartTime": %d, "EndTime": %d, "Period": 60, "Statistics": ["Sum", "SampleCount"]}`, namespace, name, dimension,
				now-60, now+60)).OK(fmt.Sprintf(`"SampleCount":%d,"Sum":%d,`, count, sum))
		}
		want("App", "Errors", "", 5, 1)
		want("App", "Time", `{"Name": "Path", "Value": "/"}`, 2, 12)
		want("AWS/Logs", "IncomingLogEvents", `{"Name": "LogGroupName", "Value": "app"}`, 2, 6)

		logsCall(s.Root, "DescribeMetricFilters", "metricNamespace", "App", "metricName", "Time").OK(`{"Path":"$.path"}`)
		s.app("DescribeMetricFilters", "filterNamePrefix", "Err").OK(`[]`)
		for i := range 5 {
			put(fmt.Sprint(i), "%a%", object{"metricValue": "1"}).OK()
		}
		put("a\nb", "a", object{"metricValue": "1"}).Fails(logsInvalid, "control characters")
		put("Sixth", "%a%", object{"metricValue": "1"}).Fails("LimitExceededException")
		logsCall(s.Root, "TestMetricFilter", "filterPattern", "[..., n>1]", "logEventMessages", []string{"a 1", "b 2"}).
			OK(`[{"eventMessage":"b 2","eventNumber":2,"extractedValues":{"$1":"b","$n":"2"}}]`)
	})
}

func BenchmarkPutLogEvents(b *testing.B) {
	s := &logsSite{Site: servicetest.New(b)}
	s.app("CreateLogGroup").OK()
	s.web("CreateLogStream").OK()
	line := fmt.Sprintf(`{"timestamp": %d, "message": "%0200d"}`, time.Now().UnixMilli(), 0)
	body := `{"logGroupName": "app", "logStreamName": "web", "logEvents": [` + line + strings.Repeat(","+line, 999) + "]}"
	b.SetBytes(1000 * 200)
	for b.Loop() {
		s.Root.JSON("logs:PutLogEvents", body).OK()
	}
}
