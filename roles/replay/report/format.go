package report

import (
	"fmt"
	"math"

	"al.essio.dev/pkg/shellescape"

	"eucad/roles/replay"
)

// A measure defines a row of a table.
type measure struct {
	name     string
	figure   string // in a replay.PolicySummary
	decimals int
	flags    int
}

const (
	lowest   = 1 << iota // is best
	optional             // left out if it is zero under all policies
	detail
	percent // the figure is a share
	hours   // the figure is in seconds
)

// format returns a mean and its interval, with enough decimals for two digits of an interval below 10.
func (m measure) format(e replay.Estimate, signed bool, number func(v float64, decimals int) string) string {
	scale, decimals := 1.0, m.decimals
	switch {
	case e.N == 0:
		return "-"
	case m.flags&percent != 0:
		scale = 100
	case m.flags&hours != 0:
		scale = 1.0 / 3600
	}
	var sign, interval string
	if e.HalfWidth != nil {
		width := scale * *e.HalfWidth
		decimals = max(decimals, 1-int(math.Floor(math.Log10(width))))
		interval = " ± " + number(width, decimals)
	}
	if e.Mean < 0 {
		sign = "-"
	} else if signed && e.Mean > 0 {
		sign = "+"
	}
	return sign + number(scale*math.Abs(e.Mean), decimals) + interval
}

// differs reports whether any policy differs from the first, with any seed.
func (m measure) differs(s replay.Summary) bool {
	for _, p := range s.Policies {
		if e := p.Differences[m.figure]; e.Mean != 0 || e.HalfWidth != nil {
			return true
		}
	}
	return false
}

// notes says how to read the means.
func notes(s replay.Summary) (all []string) {
	if warmUp := s.Policies[0].Runs[0].WarmUpSeconds; warmUp > 0 {
		all = append(all, "Figures and times start after a warm-up of "+span(warmUp)+".")
	}
	if len(s.Seeds) > 1 {
		all = append(all,
			fmt.Sprintf("Means of %d seeds, with %g%% confidence intervals (Student's t).", len(s.Seeds), 100*s.Confidence),
			"A figure without ± was the same in every run, so its uncertainty is unknown.")
	}
	return append(all, s.Caveats...)
}

// provenance returns labels and values.
func provenance(s replay.Summary) [][2]string {
	return provenanceLines(s.Policies[0].Runs[0].Provenance)
}

func provenanceLines(p replay.Provenance) [][2]string {
	all := [][2]string{{"Version", p.Version}, {"Command", shellescape.QuoteCommand(p.Command)}}
	for _, in := range p.Inputs {
		all = append(all, [2]string{"SHA-256 of " + in.Name, in.SHA256})
	}
	return all
}

// An outage lists the instances that one run left on failed nodes.
type outage struct {
	Name string
	Down []replay.Down
	More int
}

// outages returns that of each policy's first run that has one.
func outages(s replay.Summary) (all []outage) {
	for _, p := range s.Policies {
		for _, r := range p.Runs {
			if r.Stranded == 0 {
				continue
			}
			if len(s.Seeds) > 1 {
				r.Policy += fmt.Sprint(", seed ", r.Seed)
			}
			all = append(all, outage{r.Policy, r.Down, r.Stranded - len(r.Down)})
			break
		}
	}
	return all
}
