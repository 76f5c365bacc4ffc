package monitoring

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"eucad/net/balancer"
	"eucad/net/balancer/stats"
	"eucad/roles/plan/measure"
	"eucad/store/module/series"
	"eucad/store/module/series/gaplog"
)

const nonCompliant = "DesyncMitigationMode_NonCompliant_Request_Count"

// counters has the names of the counters in each namespace. As on AWS, those of errors and status codes have no point
// in a minute in which they are zero.
var counters = []struct {
	stats.Counter
	ofGroups, always              bool
	application, classic, network string
}{
	{stats.Requests, true, true, "RequestCount", "RequestCount", ""},
	{stats.Bytes, false, true, "ProcessedBytes", "EstimatedProcessedBytes", "ProcessedBytes"},
	{stats.Connections, false, true, "NewConnectionCount", "EstimatedALBNewConnectionCount", "NewFlowCount"},
	{stats.RejectedConnections, false, false, "RejectedConnectionCount", "SpilloverCount", "RejectedFlowCount"},
	{stats.ClientTLSErrors, false, false, "ClientTLSNegotiationErrorCount", "", "ClientTLSNegotiationErrorCount"},
	{stats.TargetConnectionErrors, true, false, "TargetConnectionErrorCount", "BackendConnectionErrors", ""},
	{stats.Redirects, false, false, "HTTP_Redirect_Count", "", ""},
	{stats.FixedResponses, false, false, "HTTP_Fixed_Response_Count", "", ""},
	{stats.Target2XX, true, false, "HTTPCode_Target_2XX_Count", "HTTPCode_Backend_2XX", ""},
	{stats.Target3XX, true, false, "HTTPCode_Target_3XX_Count", "HTTPCode_Backend_3XX", ""},
	{stats.Target4XX, true, false, "HTTPCode_Target_4XX_Count", "HTTPCode_Backend_4XX", ""},
	{stats.Target5XX, true, false, "HTTPCode_Target_5XX_Count", "HTTPCode_Backend_5XX", ""},
	{stats.Own3XX, false, false, "HTTPCode_ELB_3XX_Count", "", ""},
	{stats.Own4XX, false, false, "HTTPCode_ELB_4XX_Count", "HTTPCode_ELB_4XX", ""},
	{stats.Own5XX, false, false, "HTTPCode_ELB_5XX_Count", "HTTPCode_ELB_5XX", ""},
	{stats.Own502, false, false, "HTTPCode_ELB_502_Count", "", ""},
	{stats.Own503, false, false, "HTTPCode_ELB_503_Count", "", ""},
	{stats.Own504, false, false, "HTTPCode_ELB_504_Count", "", ""},
	{stats.OpenConnections, false, true, "ActiveConnectionCount", "EstimatedALBActiveConnectionCount", ""},
	{stats.TargetTLSErrors, true, false, "TargetTLSNegotiationErrorCount", "", "TargetTLSNegotiationErrorCount"},
	{stats.IPv6Requests, false, false, "IPv6RequestCount", "", ""},
	{stats.IPv6Bytes, false, false, "IPv6ProcessedBytes", "", ""},
	{stats.GRPCRequests, true, false, "GrpcRequestCount", "", ""},
	{stats.NonStickyRequests, false, false, "NonStickyRequestCount", "", ""},
	{stats.NonCompliantRequests, false, false, nonCompliant, nonCompliant, ""},
	{stats.LambdaBytes, false, false, "LambdaTargetProcessedBytes", "", ""},
	{stats.LambdaUserErrors, true, false, "LambdaUserError", "", ""},
	{stats.LambdaInternalErrors, true, false, "LambdaInternalError", "", ""},
}

// addBalancers adds one task for each load balancer with its target groups.
func (m *minute) addBalancers(all []*loadBalancer) {
	for _, lb := range all {
		if !lb.Created.Before(m.To) {
			continue
		}
		t := &task{samples: lb.samples, subjects: []gaplog.Subject{subject(lb.AccountID, lb.dimension(), false)}}
		for _, arn := range lb.groups {
			t.subjects = append(t.subjects, subject(lb.AccountID, groupDimension(arn), false))
		}
		for _, n := range lb.nodes {
			t.parts = append(t.parts, &part{node: n.Host, id: n.ID, zone: n.Zone, optional: !n.Since.Before(m.From)})
		}
		m.tasks = append(m.tasks, t)
	}
}

// pick returns the name for the load balancer's kind.
func (lb *loadBalancer) pick(application, classic, network string) string {
	switch lb.Kind {
	case balancer.Application:
		return application
	case balancer.Classic:
		return classic
	}
	return network
}

func (lb *loadBalancer) dimension() series.Dimension {
	return series.Dimension{Name: lb.pick("LoadBalancer", "LoadBalancerName", "LoadBalancer"), Value: lb.FullName()}
}

func groupDimension(arn string) series.Dimension {
	return series.Dimension{Name: "TargetGroup", Value: arn[strings.LastIndexByte(arn, ':')+1:]}
}

// samples returns the metrics of the whole load balancer, and of each zone.
func (lb *loadBalancer) samples(parts []*part) (all []series.Sample) {
	add := func(zone string, measures []series.Measure, dimensions ...series.Dimension) {
		if zone != "" {
			dimensions = append(dimensions, series.Dimension{Name: "AvailabilityZone", Value: zone})
		}
		source, namespace := lb.ID, lb.pick(applicationNamespace, classicNamespace, networkNamespace)
		for _, d := range dimensions {
			source += " " + d.Value
		}
		all = append(all, series.Sample{Source: source, Measures: measures,
			Resources: []series.Resource{series.NewResource(lb.AccountID, namespace, dimensions...)}})
	}
	zones := map[string]bool{}
	for _, p := range parts {
		zones[""], zones[p.zone] = true, true
	}
	for zone := range zones {
		measures := lb.traffic(lb.sum(parts, zone, ""), false)
		if lb.Kind == balancer.Classic {
			measures = appendHealth(measures, countTargets(parts, zone, lb.ARN))
		}
		add(zone, measures, lb.dimension())
		for _, arn := range lb.groups {
			counts, targets := lb.sum(parts, zone, arn), countTargets(parts, zone, arn)
			measures := appendHealth(lb.traffic(counts, true), targets)
			if lb.Kind == balancer.Application && zone == "" {
				n := max(cmp.Or(targets.Healthy, targets.Unhealthy), 1) // if none is healthy, all get requests
				perTarget := value("RequestCountPerTarget", "None", float64(counts.N[stats.Requests])/float64(n))
				add(zone, []series.Measure{perTarget}, groupDimension(arn))
				measures = append(measures, perTarget)
			}
			add(zone, measures, lb.dimension(), groupDimension(arn))
		}
	}
	return all
}

// sum adds up the traffic of the nodes in a zone to a group. Either may be "" for all.
func (lb *loadBalancer) sum(parts []*part, zone, group string) *stats.Counts {
	var sum stats.Counts
	for _, p := range parts {
		for id, counts := range p.balancer.Traffic {
			if counts == nil || zone != "" && zone != p.zone || group != "" && group != id {
				continue
			}
			if sum.Add(counts); id == "" && lb.Kind == balancer.Application {
				sum.N[stats.Requests] -= counts.N[stats.Requests] // AWS counts only those that got a target
			}
		}
	}
	return &sum
}

func (lb *loadBalancer) traffic(counts *stats.Counts, ofGroup bool) (all []series.Measure) {
	for _, c := range counters {
		name, unit, n := lb.pick(c.application, c.classic, c.network), "Count", counts.N[c.Counter]
		if c.Counter == stats.Bytes || c.Counter == stats.IPv6Bytes || c.Counter == stats.LambdaBytes {
			unit = "Bytes"
		}
		if name != "" && (n > 0 || c.always) && (c.ofGroups || !ofGroup) {
			all = append(all, value(name, unit, n))
		}
	}
	if name, h := lb.pick("TargetResponseTime", "Latency", ""), &counts.Times; name != "" && len(h.Buckets) > 0 {
		var times series.Stats
		for _, b := range slices.Sorted(maps.Keys(h.Buckets)) {
			times.Observe(min(max(b.Seconds(), h.Min.Seconds()), h.Max.Seconds()), float64(h.Buckets[b]))
		}
		times.Sum, times.Min, times.Max = h.Sum.Seconds(), h.Min.Seconds(), h.Max.Seconds()
		all = append(all, series.Measure{Name: name, Unit: "Seconds", Stats: times})
	}
	return all
}

// countTargets counts a group's targets in a zone, or in all. Where nodes disagree, it takes the most favourable view.
func countTargets(parts []*part, zone, group string) (sum measure.Targets) {
	best := map[string]measure.Targets{}
	for _, p := range parts {
		for _, t := range p.balancer.Targets {
			b := best[t.Zone]
			better := cmp.Or(cmp.Compare(t.Healthy, b.Healthy), cmp.Compare(t.Unhealthy, b.Unhealthy)) > 0
			if better && t.Group == group && (zone == "" || t.Zone == "" || t.Zone == zone) {
				best[t.Zone] = t
			}
		}
	}
	for _, t := range best {
		sum.Healthy, sum.Unhealthy = sum.Healthy+t.Healthy, sum.Unhealthy+t.Unhealthy
	}
	return sum
}

func appendHealth(all []series.Measure, t measure.Targets) []series.Measure {
	return append(all, value("HealthyHostCount", "Count", t.Healthy), value("UnHealthyHostCount", "Count", t.Unhealthy))
}
