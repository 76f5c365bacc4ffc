package replay

import (
	"math"
	"slices"
)

// Confidence is the level of all intervals.
const Confidence = 0.95

// An Estimate is the mean of N independent samples.
type Estimate struct {
	N      int     `json:"n"`
	Mean   float64 `json:"mean"`
	StdDev float64 `json:"stddev"`

	// HalfWidth is that of the mean's confidence interval, by Student's t. It is nil if all samples are equal, because
	// they then say nothing about the variance.
	HalfWidth *float64 `json:"half_width"`
}

// ExcludesZero reports whether there is an interval, and 0 is outside it.
func (e Estimate) ExcludesZero() bool { return e.HalfWidth != nil && math.Abs(e.Mean) > *e.HalfWidth }

func estimate(samples []float64) Estimate {
	if slices.Min(samples) == slices.Max(samples) {
		return Estimate{N: len(samples), Mean: samples[0]}
	}
	n := float64(len(samples))
	var sum, squares float64
	for _, v := range samples {
		sum += v
	}
	for _, v := range samples {
		squares += (v - sum/n) * (v - sum/n)
	}
	deviation := math.Sqrt(squares / (n - 1))
	return Estimate{N: len(samples), Mean: sum / n, StdDev: deviation,
		HalfWidth: new(criticalT(len(samples)-1) * deviation / math.Sqrt(n))}
}

// criticalT returns the t for which P(|T| < t) is Confidence, with df degrees of freedom.
func criticalT(df int) float64 {
	low, high := 0.0, math.Pi/2
	for range 52 {
		if middle := (low + high) / 2; centralT(middle, df) < Confidence {
			low = middle
		} else {
			high = middle
		}
	}
	return math.Sqrt(float64(df)) * math.Tan(high)
}

// centralT returns P(|T| < √df tan θ). For a whole df, the integral is a finite series in cos θ.
func centralT(theta float64, df int) float64 {
	sin, cos := math.Sincos(theta)
	sum, term := 0.0, sin
	for k := df%2 + 2; k <= df; k += 2 {
		sum += term
		term *= cos * cos * float64(k-1) / float64(k)
	}
	if df%2 == 0 {
		return sum
	}
	return (theta + sum*cos) * 2 / math.Pi
}
