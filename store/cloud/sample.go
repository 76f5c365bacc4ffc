package cloud

import "time"

// A Sample is an instance's use of its host, averaged over the interval that ends at At.
type Sample struct {
	At  time.Time
	CPU float64 // percent of all its vCPUs

	// In bytes per second.
	DiskRead, DiskWrite, NetworkIn, NetworkOut float64
}
