// Package metric has what this process counts for Prometheus: all names in one place. No label holds
// what a caller may choose freely, nor the id of an instance.
package metric

import (
	"context"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

var counted = prometheus.NewRegistry()

// What is counted as it happens.
var (
	requests    = counter("requests_total", "Calls of the APIs; code is OK or the error's.", "service", "action", "code")
	requestTime = histogram("request_seconds", "How long calls of the APIs took.", "service", "action")
	LoopTime    = histogram("loop_seconds", "How long passes of the front end's loops took.", "loop")
	LoopErrors  = counter("loop_errors_total", "Passes of loops that failed.", "loop")
	PhaseTime   = histogram("launch_phase_seconds", "How long this node took for the phases of starts.", "phase")
	Leases      = counter("leases_total", "Leases that this head was asked for.", "result")
	AuditLost   = counter("audit_lost_total", "Calls that the audit trail could not take.").WithLabelValues()
)

// Call counts one of the APIs.
func Call(service, action, result string, took time.Duration) {
	requests.WithLabelValues(service, action, result).Inc()
	requestTime.WithLabelValues(service, action).Observe(took.Seconds())
}

// What is looked at when Prometheus asks.
var (
	Build     = gauge("build_info", "Always 1.", "version")
	Troubles  = gauge("troubles", "Things that eucad doctor names on this host.")
	Queue     = gauge("queue_length", "What waits: writes for the store, machines for a node's workers, reports.", "queue")
	Nodes     = gauge("nodes", "Nodes of the cloud.", "zone", "state")
	Capacity  = gauge("capacity", "What nodes have for instances: cpus, memory_bytes, disk_bytes.", "zone", "resource")
	Used      = gauge("capacity_used", "What instances take of it.", "zone", "resource")
	Room      = gauge("room_instances", "How many more instances of a type fit.", "zone", "type")
	Instances = gauge("instances", "Instances of the cloud.", "state")
	Launches  = gauge("launches", "Instances that are pending, by how far they are.", "phase")
	Machines  = gauge("node_machines", "Guests of this node.", "state")
	LeaseAge  = gauge("lease_age_seconds", "Since this node's lease was last renewed; at 20 it stops guests.")
)

const prefix = "eucad_"

func counter(name, help string, labels ...string) *prometheus.CounterVec {
	return promauto.With(counted).NewCounterVec(prometheus.CounterOpts{Name: prefix + name, Help: help}, labels)
}

func histogram(name, help string, labels ...string) *prometheus.HistogramVec {
	return promauto.With(counted).NewHistogramVec(prometheus.HistogramOpts{Name: prefix + name, Help: help,
		Buckets: []float64{0.001, 0.003, 0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30, 100}}, labels)
}

// A Gauge is something to look at.
type Gauge = *prometheus.Desc

func gauge(name, help string, labels ...string) Gauge {
	return prometheus.NewDesc(prefix+name, help, labels, nil)
}

// A Set tells what a gauge is now, with the values of its labels.
type Set func(g Gauge, value float64, labels ...string)

// Handler serves what was counted, and the gauges that look sets.
func Handler(look func(context.Context, Set)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var now gauges
		look(r.Context(), func(g Gauge, value float64, labels ...string) {
			now = append(now, prometheus.MustNewConstMetric(g, prometheus.GaugeValue, value, labels...))
		})
		seen := prometheus.NewRegistry()
		seen.MustRegister(now, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
		promhttp.HandlerFor(prometheus.Gatherers{counted, seen}, promhttp.HandlerOpts{}).ServeHTTP(w, r)
	})
}

// gauges are a prometheus.Collector.
type gauges []prometheus.Metric

func (gauges) Describe(chan<- *prometheus.Desc) {}

func (g gauges) Collect(to chan<- prometheus.Metric) {
	for _, m := range g {
		to <- m
	}
}
