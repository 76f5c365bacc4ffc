package replay

import "eucad/roles/replay/borrow"

// A Result is the outcome of one replay. It depends only on the inputs and the seed.
type Result struct {
	Policy string `json:"policy"`
	Seed   uint64 `json:"seed"`

	Provenance Provenance `json:"provenance"`

	// The capacity at the start, after overcommit.
	Nodes     int `json:"nodes"`
	VCPUs     int `json:"vcpus"`
	MemoryMiB int `json:"memory_mib"`

	Seconds       float64 `json:"seconds"` // of virtual time, after the warm-up
	WarmUpSeconds float64 `json:"warm_up_seconds"`

	Requests       int            `json:"requests"` // VMs of the trace, on-demand and Spot
	SpotRequests   int            `json:"spot_requests"`
	Rejected       int            `json:"rejected"` // on-demand and Spot
	SpotRejected   int            `json:"spot_rejected"`
	Rejections     map[string]int `json:"rejections"` // by EC2 error code
	Preempted      int            `json:"preempted"`
	Migrations     int            `json:"migrations"`
	PolicyFailures int            `json:"policy_failures"` // decisions that the policy failed to make

	VCPUHours     float64 `json:"vcpu_hours"` // in the state running, on-demand and Spot
	SpotVCPUHours float64 `json:"spot_vcpu_hours"`
	NodeHours     float64 `json:"node_hours"` // of nodes with at least one guest

	// Only if nodes have GPUs: how many at the start, and their use by VMs in the state running.
	GPUs           int     `json:"gpus,omitempty"`
	GPUHours       float64 `json:"gpu_hours,omitempty"`
	GPUUtilisation float64 `json:"gpu_utilisation,omitempty"`

	// SpotPrice is the mean price at which Spot VMs were launched, as a share of the on-demand price.
	SpotPrice float64 `json:"spot_price"`

	// Means over the whole run; see Sample.
	Utilisation       float64 `json:"utilisation"`
	MemoryUtilisation float64 `json:"memory_utilisation"`
	Fragmentation     float64 `json:"fragmentation"`
	NodesInUse        float64 `json:"nodes_in_use"`

	PeakVCPUs      int `json:"peak_vcpus"`
	PeakNodesInUse int `json:"peak_nodes_in_use"`

	Wait Wait `json:"wait_seconds"`

	// Existing counts the instances of a backup that occupied a node at the start.
	Existing int `json:"existing"`

	// FailedOver counts the instances of failed nodes that started elsewhere, and Stranded those that were still
	// down at the end. Down lists the first of the latter.
	FailedOver int    `json:"failed_over"`
	Stranded   int    `json:"stranded"`
	Down       []Down `json:"down,omitempty"`

	MissingSlots int `json:"missing_slots"` // of the backup's Capacity Reservations, at the end

	CPULoad *CPULoad `json:"cpu_load,omitempty"` // only with Options.CPULoad

	Batch *borrow.Result `json:"batch,omitempty"` // only with a batch log

	// Series has one Sample for each StepSeconds of virtual time, and at most MaxSamples.
	StepSeconds float64  `json:"step_seconds"`
	Series      []Sample `json:"series"`
}

// MaxSamples limits Result.Series. A longer run has longer steps.
const MaxSamples = 512

// Wait summarises the seconds from a request to the state running. Percentiles have three significant digits.
type Wait struct {
	Mean float64 `json:"mean"`
	P50  float64 `json:"p50"`
	P95  float64 `json:"p95"`
	P99  float64 `json:"p99"`
	Max  float64 `json:"max"`
}

// Down is an instance that could not leave a failed node.
type Down struct {
	ID   string `json:"id"` // in the trace or the backup
	Node string `json:"node"`
	Why  string `json:"why"`
}

// A Sample describes one step of virtual time. Shares range from 0 to 1.
type Sample struct {
	Seconds float64 `json:"seconds"` // from the end of the warm-up to the start of the step

	// Means over time: the shares of vCPUs and memory that guests occupy, and the nodes with at least one guest.
	Utilisation       float64 `json:"utilisation"`
	MemoryUtilisation float64 `json:"memory_utilisation"`
	NodesInUse        float64 `json:"nodes_in_use"`

	// Fragmentation is the share of the free vCPUs that are on nodes too full for a request, averaged over the
	// requests of the step. A step without requests repeats the previous value.
	Fragmentation float64 `json:"fragmentation"`

	WaitSeconds float64 `json:"wait_seconds"` // the mean of the VMs that started in the step

	Requests  int `json:"requests"`
	Rejected  int `json:"rejected"`
	Preempted int `json:"preempted"`
}
