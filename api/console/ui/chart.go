package ui

import (
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"eucad/store/base/size"
)

// A Chart draws series over time.
type Chart struct {
	Title  string
	Unit   string // "%", "B/s", or any other text to follow the numbers
	Bars   bool   // stacked, instead of lines
	Times  []time.Time
	Series []Series
	Empty  string // shown when there are no Times
}

// A Series has a value for each of its chart's Times.
type Series struct {
	Label  string `json:"label"`
	Values Points `json:"values"`
	Dashed bool   `json:"dashed,omitempty"`
}

// Points are NaN where a value is missing.
type Points []float64

// MarshalJSON writes null for NaN, and no more digits than a chart can show.
func (p Points) MarshalJSON() ([]byte, error) {
	texts := make([]string, len(p))
	for i, v := range p {
		if texts[i] = "null"; !math.IsNaN(v) {
			texts[i] = strconv.FormatFloat(v, 'g', 6, 64)
		}
	}
	return []byte("[" + strings.Join(texts, ",") + "]"), nil
}

func (Chart) templateName() string { return "chart" }

// Data returns the chart as static/chart.js reads it.
func (c Chart) Data() (string, error) {
	times := make([]int64, len(c.Times))
	for i, t := range c.Times {
		times[i] = t.Unix()
	}
	b, err := json.Marshal(map[string]any{"unit": c.Unit, "bars": c.Bars, "times": times, "series": c.Series})
	return string(b), err
}

// Summary describes the chart for those who cannot see it.
func (c Chart) Summary() string {
	format := func(v float64) string {
		if c.Unit == "B/s" {
			return size.Text(math.Round(10*v)/10) + "/s"
		}
		return strings.TrimSpace(fmt.Sprintf("%.2f %s", v, c.Unit))
	}
	parts := []string{c.Title + "."}
	for _, s := range c.Series {
		last, highest := -1, math.Inf(-1)
		for i, v := range s.Values {
			if !math.IsNaN(v) {
				last, highest = i, max(highest, v)
			}
		}
		if last >= 0 { // without its time, an old value would pass for the current one
			parts = append(parts, fmt.Sprintf("%s: latest %s, highest %s, last measured %s UTC.", s.Label,
				format(s.Values[last]), format(highest), c.Times[last].UTC().Format("2006-01-02 15:04")))
		}
	}
	return strings.Join(parts, " ")
}
