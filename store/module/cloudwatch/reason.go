package cloudwatch

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/store/module/series"
)

// These keep a reason and its data within AWS's lengths.
const (
	pointsInReason = 5
	pointsInData   = 20
	alarmsInData   = 10
)

// Status explains a verdict in AWS's words, which some receivers of notifications parse.
func (c *Condition) Status(v Verdict, now time.Time) Status {
	decisive := slices.DeleteFunc(slices.Clone(v.Points), func(p series.Point) bool {
		return c.breaches(p.Value) != (v.State == InAlarm)
	})
	slices.Reverse(decisive)
	return Status{State: v.State, Reason: c.reason(v, decisive), Data: c.reasonData(v, decisive, now).JSON()}
}

func (c *Condition) reason(v Verdict, decisive []series.Point) string {
	absent := c.Periods - len(v.Points)
	if v.State == InsufficientData {
		return fmt.Sprintf("Insufficient Data: %s %s unknown.", count(absent, "datapoint"), were(absent))
	}
	var text string
	switch {
	case len(decisive) > 0:
		text = c.comparison(v.State, decisive)
	case len(v.Points) == 0:
		text = "no datapoints were received for " + count(c.Periods, "period")
	default:
		text = fmt.Sprintf("%s %s received for %s", count(len(v.Points), "datapoint"), were(len(v.Points)),
			count(c.Periods, "period"))
	}
	treated := map[string]string{"breaching": "Breaching", "notBreaching": "NonBreaching"}[c.Missing]
	if absent > 0 && treated != "" {
		text += fmt.Sprintf(" and %s %s treated as [%s]", count(absent, "missing datapoint"), were(absent), treated)
	}
	return "Threshold Crossed: " + text + "."
}

func (c *Condition) comparison(state State, points []series.Point) string {
	var list []string
	for _, p := range points[:min(len(points), pointsInReason)] {
		list = append(list, decimal(p.Value)+p.Time.UTC().Format(" (02/01/06 15:04:05)"))
	}
	verb, needed, transition := were(len(points)), c.Datapoints, "OK -> ALARM"
	if state == OK {
		verb, needed, transition = verb+" not", c.Periods-c.Datapoints+1, "ALARM -> OK"
	}
	text := fmt.Sprintf("[%s] %s %s the threshold (%s)", strings.Join(list, ", "), verb, comparisonWords[c.Comparison],
		decimal(c.Threshold))
	if c.Datapoints == 0 {
		return count(len(points), "datapoint") + " " + text
	}
	return fmt.Sprintf("%d out of the last %d datapoints %s (minimum %s for %s transition)", len(points), c.Periods, text,
		count(needed, "datapoint"), transition)
}

func (c *Condition) reasonData(v Verdict, decisive []series.Point, now time.Time) Object {
	evaluated := []Object{}
	for _, p := range decisive[:min(len(decisive), pointsInData)] {
		point := Object{"timestamp": Timestamp(p.Time), "value": p.Value}
		if p.Count > 0 {
			point["sampleCount"] = p.Count
		}
		evaluated = append(evaluated, point)
	}
	v.Points = v.Points[max(0, len(v.Points)-pointsInData):]
	data := Object{"version": "1.0", "queryDate": Timestamp(now), "period": c.Period.Seconds(),
		"recentDatapoints": c.Reading(v).Values, "threshold": c.Threshold}
	if len(v.Points) > 0 {
		data["startDate"] = Timestamp(v.Points[0].Time)
	} else {
		for age := range time.Duration(min(c.Periods, pointsInData)) {
			evaluated = append(evaluated, Object{"timestamp": Timestamp(v.End.Add(-c.Period * (age + 1)))})
		}
	}
	data["evaluatedDatapoints"] = evaluated
	if q := c.Queries[0]; !c.Math {
		if data["statistic"] = q.Stat; q.Unit != "" {
			data["unit"] = q.Unit
		}
	}
	return data
}

func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

func were(n int) string {
	if n == 1 {
		return "was"
	}
	return "were"
}

func decimal(v float64) string {
	text := strconv.FormatFloat(v, 'G', -1, 64)
	if !strings.ContainsAny(text, ".E") {
		text += ".0"
	}
	return text
}
