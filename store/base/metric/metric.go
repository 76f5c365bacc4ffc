// Package metric has what this process counts for Prometheus: all names in one place. No label holds
// what a caller may choose freely, nor the id of an instance.
package metric

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

var counted = prometheus.NewRegistry()

// What is counted as it happens.
var (
	requests    = counter("requests_total", "API calls; code is OK or the error code.", "service", "action", "code")
	requestTime = histogram("request_seconds", "Duration of API calls.", "service", "action")
	LoopTime    = histogram("loop_seconds", "Duration of the front end's control loop iterations.", "loop")
	LoopErrors  = counter("loop_errors_total", "Failed iterations of control loops.", "loop")
	PhaseTime   = histogram("launch_phase_seconds", "Duration of instance launch phases on this node.", "phase")
	Leases      = counter("leases_total", "Lease requests to this head.", "result")
	AuditLost   = counter("audit_lost_total", "Calls that could not be written to the audit log.").WithLabelValues()
)

// PolicyMigrations is counted by the leading front end.
var PolicyMigrations = counter("policy_migrations_total",
	"Live migrations that the policy has started, to rebalance or consolidate.").WithLabelValues()

// Accounts that are over their limits, by ID.
var (
	Throttled  = counter("throttled_total", "Calls refused for an account's request rate or budget.", "account")
	BudgetWait = counter("budget_wait_seconds_total", "Time that work has waited for memory or CPU time.", "account")
)

// callSeries caches the series of calls by service, action and result, which Prometheus takes long to look up.
var callSeries sync.Map // [3]string → func(time.Duration)

// Call counts one of the APIs.
func Call(service, action, result string, took time.Duration) {
	observe, ok := callSeries.Load([3]string{service, action, result})
	if !ok {
		count, times := requests.WithLabelValues(service, action, result), requestTime.WithLabelValues(service, action)
		observe = func(took time.Duration) {
			count.Inc()
			times.Observe(took.Seconds())
		}
		callSeries.Store([3]string{service, strings.Clone(action), result}, observe) // action is a part of the request
	}
	observe.(func(time.Duration))(took)
}

// What is looked at when Prometheus asks.
var (
	Build    = gauge("build_info", "Always 1.", "version")
	Troubles = gauge("troubles", "Problems that eucad doctor reports on this host.")
	Queue    = gauge("queue_length", "Queue lengths: store writes, guests waiting for a node's workers, and reports.",
		"queue")
	Nodes    = gauge("nodes", "Nodes of the cloud.", "zone", "state")
	Capacity = gauge("capacity", "Node capacity for instances: cpus, memory_bytes, disk_bytes, devices.",
		"zone", "resource")
	Used      = gauge("capacity_used", "Node capacity used by instances.", "zone", "resource")
	Room      = gauge("room_instances", "Number of additional instances of a type that can be launched.", "zone", "type")
	Instances = gauge("instances", "Instances of the cloud.", "state")
	Launches  = gauge("launches", "Pending instances, by launch phase.", "phase")
	Machines  = gauge("node_machines", "Guests of this node.", "state")
	LeaseAge  = gauge("lease_age_seconds", "Seconds since this node's lease was last renewed; at 20 it stops guests.")

	BalancerNodes   = gauge("balancer_nodes", "Nodes of load balancers.", "zone", "state")
	BalancerTargets = gauge("balancer_targets", "Health check results, one for each node and target.", "state")

	DatabaseBytes = gauge("database_bytes", "Size of a database: store, messages or telemetry.", "database")
	DatabaseUp    = gauge("database_up", "0 while a database is full or failing.", "database")

	StorageUsed = gauge("storage_used_bytes",
		"Space in use where a pool, the objects, the backups or a database are kept.", "kind", "name")
	StorageSize = gauge("storage_size_bytes", "The value of eucad_storage_used_bytes at which writes stop.",
		"kind", "name")

	Findings = gauge("findings", "Findings of eucad status on all hosts, by severity: warning or critical.", "severity")

	NotificationsWaiting = gauge("notifications_waiting", "Findings that the operator could not yet be notified of.")

	LastFullBackup = gauge("last_full_backup_timestamp_seconds",
		"Unix time at which the last complete full backup began; 0 if there is none, or it is damaged or missing.")
	LogLag = gauge("log_lag_seconds",
		"Age of the oldest change that the continuous log cannot yet restore from a place: local or target.", "place")
)

// Service levels over the last 24 hours. Operators choose the names of accounts.
var (
	SLATarget    = gauge("sla_target_ratio", "Target of a service-level objective.", "account", "objective")
	SLADelivered = gauge("sla_delivered_ratio", "Service level over the last 24 hours.", "account", "objective")
	SLAMissed    = gauge("sla_missed", "Seconds or events that missed the objective in the last 24 hours.", "account",
		"objective")
	SLABreached = gauge("sla_breached", "1 if the last 24 hours are below the target, else 0.", "account", "objective")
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
