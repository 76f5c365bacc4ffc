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
	last := max(0, int(now.Sub(start)/sampleEvery))
	var out []cloud.Sample
	for n := max(0, last-maxSamples+1); n <= last; n++ {
		out = append(out, simulatedSample(id, start, n))
	}
	return out
}

// simulatedSample returns sample n of simulatedSamples.
func simulatedSample(id string, start time.Time, n int) cloud.Sample {
	phase := float64(crc32.ChecksumIEEE([]byte(id)) % 1000)
	wave := func(period float64) float64 { // from 0 to 1
		x := (float64(n) + phase) / period
		return 0.5 + 0.35*math.Sin(x) + 0.15*math.Sin(4.3*x)
	}
	return cloud.Sample{
		At: start.Add(time.Duration(n) * sampleEvery).UTC(), CPU: 2 + 30*wave(17),
		DiskRead: 400e3 * wave(7), DiskWrite: 900e3 * wave(11), NetworkIn: 250e3 * wave(23), NetworkOut: 80e3 * wave(13),
	}
}

// simulatedLoad agrees with the last of simulatedSamples. A simulated guest occupies half its memory.
func simulatedLoad(m *machine, now time.Time) cloud.GuestLoad {
	last := simulatedSample(m.want.ID, m.known.Since, max(0, int(now.Sub(m.known.Since)/sampleEvery)))
	return cloud.GuestLoad{CPUs: m.want.CPUs, CPU: last.CPU, Memory: int64(m.want.MemoryMiB) << 20 / 2}
}
