package instance

import (
	"eucad/api/cloudwatch/wire"
	"eucad/api/console/chart"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/module/series"
)

// Charts shows an instance's metrics. It needs no permission for CloudWatch, so it also serves operators.
func (s Sources) Charts(r *page.Request, id string) ui.Section {
	fetch := func(w chart.Window, in ...wire.MetricDataQuery) (out []wire.MetricDataResult, _ error) {
		var queries []series.Query
		for _, q := range in {
			m := q.MetricStat.Metric
			queries = append(queries, series.Query{ID: *q.Id, Namespace: *m.Namespace, Name: *m.MetricName,
				Dimensions: []series.Dimension{{Name: "InstanceId", Value: id}},
				Stat:       *q.MetricStat.Stat, Period: int(w.Seconds())})
		}
		results, err := s.Metrics(r.Context(), id, queries, w.From, w.To)
		for _, result := range results {
			line := wire.MetricDataResult{Id: &result.ID}
			for _, p := range result.Points {
				line.Timestamps, line.Values = append(line.Timestamps, p.Time), append(line.Values, p.Value)
			}
			out = append(out, line)
		}
		return out, err
	}
	ec2 := chart.Source{"AWS/EC2"}
	return chart.Section(r, fetch,
		chart.New("CPU", "%", ec2.Line("Used", "CPUUtilization", "Average")),
		chart.New("Disk", "B/s", ec2.Rate("Read", "EBSReadBytes"), ec2.Rate("Written", "EBSWriteBytes"),
			ec2.Rate("Instance store read", "DiskReadBytes"), ec2.Rate("Instance store written", "DiskWriteBytes")),
		chart.New("Network", "B/s", ec2.Rate("In", "NetworkIn"), ec2.Rate("Out", "NetworkOut")))
}
