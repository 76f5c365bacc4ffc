package servicetest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"eucad/store/module/cloudwatch"
	"eucad/store/module/series"
)

// ExpectMetric checks a statistic of the last half hour, which is "" without points. Dimensions are pairs of name and
// value.
func (c *Client) ExpectMetric(want, statistic, namespace, metric string, dimensions ...string) {
	c.Site.t.Helper()
	in := []string{"Namespace", namespace, "MetricName", metric, "Statistics.member.1", statistic, "Period", "3600",
		"StartTime", time.Now().Add(-time.Hour / 2).Format(time.RFC3339),
		"EndTime", time.Now().Add(time.Hour / 2).Format(time.RFC3339)}
	q := series.Query{Namespace: namespace, Name: metric}
	for pair := range slices.Chunk(dimensions, 2) {
		q.Dimensions = append(q.Dimensions, series.Dimension{Name: pair[0], Value: pair[1]})
	}
	if err := cloudwatch.CheckPublished(q); err != nil && want != "" {
		c.Site.t.Errorf("add the metric to store/module/cloudwatch/published.txt: %v", err)
	}
	for i, text := range dimensions {
		in = append(in, fmt.Sprintf("Dimensions.member.%d.%s", i/2+1, []string{"Name", "Value"}[i%2]), text)
	}
	got := c.Query("cloudwatch:GetMetricStatistics", in...).OK().Field(statistic)
	if strings.TrimSuffix(got, ".0") != want {
		c.Site.t.Errorf("%s%v = %q, want %q", metric, dimensions, got, want)
	}
}
