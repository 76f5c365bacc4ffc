package node

import (
	"hash/crc32"
	"math"
	"time"

	"eucad/store/cloud"
)

// simulatedSamples makes up the samples of a simulated guest that has run since start. They are derived on
// demand, so that a simulation needs no timer. The first is at the start, so a new guest has one at once.
func simulatedSamples(id string, start, now time.Time) []cloud.Sample {
	phase := float64(crc32.ChecksumIEEE([]byte(id)) % 1000)
	last := max(0, int(now.Sub(start)/sampleEvery))
	var out []cloud.Sample
	for n := max(0, last-maxSamples+1); n <= last; n++ {
		wave := func(period float64) float64 { // from 0 to 1
			x := (float64(n) + phase) / period
			return 0.5 + 0.35*math.Sin(x) + 0.15*math.Sin(4.3*x)
		}
		out = append(out, cloud.Sample{
			At: start.Add(time.Duration(n) * sampleEvery).UTC(), CPU: 2 + 30*wave(17),
			DiskRead: 400e3 * wave(7), DiskWrite: 900e3 * wave(11), NetworkIn: 250e3 * wave(23), NetworkOut: 80e3 * wave(13),
		})
	}
	return out
}
