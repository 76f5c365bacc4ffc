package instance

import (
	"errors"
	"log/slog"
	"math"
	"time"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/hyper/attach"
	"eucad/store/cloud"
)

// Charts shows an instance's use of resources in the last hour.
func (s Sources) Charts(r *page.Request, id string) ui.Section {
	const heading = "Last hour"
	samples, err := s.Samples(r.Context(), id)
	if refusal, ok := errors.AsType[attach.Refusal](err); ok {
		return ui.Box(heading, ui.Empty{Text: "There are no charts: " + string(refusal) + "."})
	}
	if err != nil { // its text names the node
		slog.Debug("no samples", "instance", id, "err", err)
		return ui.Box(heading, ui.Empty{Text: "The instance's host does not answer. The charts return when it does."})
	}
	times := make([]time.Time, len(samples))
	for n, sample := range samples {
		times[n] = sample.At
	}
	series := func(label string, value func(cloud.Sample) float64) ui.Series {
		values := make([]float64, len(samples))
		for n, sample := range samples {
			values[n] = math.Round(value(sample)*100) / 100 // more digits would only make the page larger
		}
		return ui.Series{Label: label, Values: values}
	}
	chart := func(title, unit string, series ...ui.Series) ui.Chart {
		return ui.Chart{Title: title, Unit: unit, Times: times, Series: series, Empty: "Waiting for the first measurement."}
	}
	return ui.Box(heading, ui.Columns{
		chart("CPU", "%", series("Used", func(s cloud.Sample) float64 { return s.CPU })),
		chart("Disk", "B/s", series("Read", func(s cloud.Sample) float64 { return s.DiskRead }),
			series("Written", func(s cloud.Sample) float64 { return s.DiskWrite })),
		chart("Network", "B/s", series("In", func(s cloud.Sample) float64 { return s.NetworkIn }),
			series("Out", func(s cloud.Sample) float64 { return s.NetworkOut })),
	})
}
