package admin

import (
	"fmt"
	"math"
	"strconv"
	"time"

	"eucad/store/cloud/sla"
	"eucad/store/cloud/usage"
)

// A ResultText has the figures of an sla.Result as people read them.
type ResultText struct{ Target, Delivered, Status, Missed, Unlisted string }

// FormatResult returns the figures of x.
func FormatResult(x *sla.Result) ResultText {
	t := ResultText{Status: "met", Target: strconv.FormatFloat(x.Target, 'f', -1, 64) + "%",
		Missed: slaAmount(x, x.Missed) + " of " + slaAmount(x, x.Total), Unlisted: slaAmount(x, x.Unlisted)}
	if x.Breached {
		t.Status = "breached"
	}
	if x.Unit != sla.Seconds {
		t.Missed += " " + x.Unit
	}
	if s := x.StartTimes; s != nil {
		t.Target += fmt.Sprintf(" in %ds", s.Limit)
		t.Missed += fmt.Sprintf(" (median %ds, p99 %ds, max %ds)", s.Median, s.P99, s.Max)
	}
	// Rounded down, so that a breach never looks like its target.
	t.Delivered = strconv.FormatFloat(math.Floor(x.Delivered*1e4+1e-7)/1e4, 'f', -1, 64) + "%"
	return t
}

// FormatIncident returns how much an incident of x has missed.
func FormatIncident(x *sla.Result, in sla.Incident) string {
	missed := slaAmount(x, in.Missed)
	if x.Objective == usage.Starts {
		missed += " after " + shortDuration(in.To.Sub(in.From))
	}
	return missed
}

// slaAmount formats n, which is in the unit of x.
func slaAmount(x *sla.Result, n float64) string {
	switch {
	case x.Unit != sla.Seconds:
		return strconv.FormatFloat(n, 'f', -1, 64)
	case n >= 100*3600: // a large account's total would overflow a time.Duration
		return fmt.Sprintf("%.0fh", n/3600)
	}
	return shortDuration(time.Duration(n * float64(time.Second)))
}

func shortDuration(d time.Duration) string {
	if d < 10*time.Second {
		return d.Round(time.Millisecond).String()
	}
	return d.Round(time.Second).String()
}
