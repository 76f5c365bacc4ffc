package access

import (
	"regexp"

	"eucad/api/route53/wire"
)

func (f *fixture) addRoute53() {
	zone := f.Root.RESTXML(wire.Model, &wire.CreateHostedZoneInput{Name: new("target"), CallerReference: new(marker),
		VPC: &wire.VPC{VPCId: new(f.values["VpcId"]), VPCRegion: new("test-1")}}).OK()
	for _, m := range regexp.MustCompile(`<Id>/(\w+)/(\w+)`).FindAllStringSubmatch(zone.Body, -1) {
		f.values[m[1]] = m[2] // hostedzone and change
	}
	f.values["healthcheck"] = f.Root.RESTXML(wire.Model, &wire.CreateHealthCheckInput{CallerReference: new(marker),
		HealthCheckConfig: &wire.HealthCheckConfig{Type: new("CALCULATED")}}).OK().Field("Id")
}

func (f *fixture) route53Requests() (all []request) {
	zone, check, name := new(f.values["hostedzone"]), new(f.values["healthcheck"]), new("target")
	vpc := &wire.VPC{VPCId: new(f.values["VpcId"]), VPCRegion: new("test-1")}
	for _, in := range []any{
		&wire.AssociateVPCWithHostedZoneInput{HostedZoneId: zone, VPC: vpc},
		&wire.ChangeResourceRecordSetsInput{HostedZoneId: zone, ChangeBatch: &wire.ChangeBatch{Changes: []wire.Change{{
			Action: new("CREATE"), ResourceRecordSet: &wire.ResourceRecordSet{Name: name, Type: new("A"), TTL: new(int64(1)),
				ResourceRecords: []wire.ResourceRecord{{Value: new("192.0.2.1")}}}}}}},
		&wire.ChangeTagsForResourceInput{ResourceType: new("hostedzone"), ResourceId: zone},
		&wire.CreateHealthCheckInput{CallerReference: name,
			HealthCheckConfig: &wire.HealthCheckConfig{Type: new("CALCULATED")}},
		&wire.CreateHostedZoneInput{CallerReference: name, Name: name, VPC: vpc},
		&wire.DeleteHealthCheckInput{HealthCheckId: check},
		&wire.DeleteHostedZoneInput{Id: zone},
		&wire.DisassociateVPCFromHostedZoneInput{HostedZoneId: zone, VPC: vpc},
		&wire.GetAccountLimitInput{Type: new("MAX_HOSTED_ZONES_BY_OWNER")},
		&wire.GetChangeInput{Id: new(f.values["change"])},
		&wire.GetDNSSECInput{HostedZoneId: zone},
		&wire.GetHealthCheckCountInput{},
		&wire.GetHealthCheckInput{HealthCheckId: check},
		&wire.GetHealthCheckLastFailureReasonInput{HealthCheckId: check},
		&wire.GetHealthCheckStatusInput{HealthCheckId: check},
		&wire.GetHostedZoneCountInput{},
		&wire.GetHostedZoneInput{Id: zone},
		&wire.GetHostedZoneLimitInput{HostedZoneId: zone, Type: new("MAX_RRSETS_BY_ZONE")},
		&wire.ListHealthChecksInput{},
		&wire.ListHostedZonesByNameInput{},
		&wire.ListHostedZonesByVPCInput{VPCId: vpc.VPCId, VPCRegion: vpc.VPCRegion},
		&wire.ListHostedZonesInput{},
		&wire.ListResourceRecordSetsInput{HostedZoneId: zone},
		&wire.ListTagsForResourceInput{ResourceType: new("healthcheck"), ResourceId: check},
		&wire.ListTagsForResourcesInput{ResourceType: new("hostedzone"), ResourceIds: []string{*zone}},
		&wire.TestDNSAnswerInput{HostedZoneId: zone, RecordName: name, RecordType: new("A")},
		&wire.UpdateHealthCheckInput{HealthCheckId: check},
		&wire.UpdateHostedZoneCommentInput{Id: zone},
	} {
		method, target, body := wire.Model.EncodeRESTXML(in)
		all = append(all, rest("route53", method, target.RequestURI(), string(body)))
	}
	return all
}
