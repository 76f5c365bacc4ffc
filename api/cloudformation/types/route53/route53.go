// Package route53 has the resource types AWS::Route53::*.
package route53

import (
	"context"
	"maps"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
)

type (
	step   = resource.Step
	values = resource.Values
)

// Types returns the service's types.
func Types() resource.Table {
	return resource.Table{
		"AWS::Route53::HealthCheck":    healthCheckType(),
		"AWS::Route53::HostedZone":     zoneType(),
		"AWS::Route53::RecordSet":      recordSetType(),
		"AWS::Route53::RecordSetGroup": recordSetGroupType(),
	}
}

func tagging(property, resourceType string) *resource.Tagging {
	const perCall = 10
	change := func(ctx context.Context, s *step, member string, list []any) error {
		for part := range slices.Chunk(list, perCall) {
			if err := s.Do(ctx, "route53:ChangeTagsForResource",
				values{"ResourceType": resourceType, "ResourceId": s.ID, member: part}); err != nil {
				return err
			}
		}
		return nil
	}
	return &resource.Tagging{Property: property, Later: true,
		Add: func(ctx context.Context, s *step, tags map[string]string) error {
			return change(ctx, s, "AddTags", resource.Pairs(tags))
		},
		Remove: func(ctx context.Context, s *step, keys []string) error {
			var list []any
			for _, key := range keys {
				list = append(list, key)
			}
			return change(ctx, s, "RemoveTagKeys", list)
		},
		List: func(ctx context.Context, s *step) (any, error) {
			out, err := s.Read(ctx, "route53:ListTagsForResource", values{"ResourceType": resourceType, "ResourceId": s.ID})
			return out.Get("ResourceTagSet.Tags"), err
		},
	}
}

func zoneID(zone values) string { return strings.TrimPrefix(zone.String("Id"), "/hostedzone/") }

func zoneType() *resource.Type {
	return &resource.Type{
		Create: resource.Operation{Coded: "Name HostedZoneConfig.Comment", Do: func(ctx context.Context, s *step) error {
			out, err := s.Write(ctx, "route53:CreateHostedZone", values{"Name": s.New["Name"], "CallerReference": s.Token,
				"HostedZoneConfig": s.New["HostedZoneConfig"], "VPC": s.New.Get("VPCs.0")})
			s.ID = zoneID(out.Map("HostedZone"))
			return err
		}},
		Setters: []resource.Operation{
			{Coded: "HostedZoneConfig.Comment", Do: func(ctx context.Context, s *step) error {
				return s.Do(ctx, "route53:UpdateHostedZoneComment",
					values{"Id": s.ID, "Comment": s.New.Get("HostedZoneConfig.Comment")})
			}},
			{Coded: "VPCs.VPCId VPCs.VPCRegion", Do: setVPCs},
		},
		Delete:     resource.Operation{Action: "route53:DeleteHostedZone", ID: "Id"},
		Read:       resource.Operation{Action: "route53:GetHostedZone", ID: "Id"},
		Attributes: map[string]string{"Id": "ID", "NameServers": "DelegationSet.NameServers"},
		Actual: func(_ context.Context, _ *step, zone values) error {
			zone["HostedZoneConfig"] = zone.Get("HostedZone.Config")
			return nil
		},
		Tags:    tagging("HostedZoneTags", "hostedzone"),
		Refused: "HostedZoneFeatures QueryLoggingConfig",
	}
}

// setVPCs associates first, because a private zone must always have a VPC.
func setVPCs(ctx context.Context, s *step) error {
	zone, err := s.Read(ctx, "route53:GetHostedZone", values{"Id": s.ID})
	_, added := resource.Diff(zone.List("VPCs"), s.New.List("VPCs"))
	for _, vpc := range added {
		if err == nil {
			err = s.Do(ctx, "route53:AssociateVPCWithHostedZone", values{"HostedZoneId": s.ID, "VPC": vpc})
		}
	}
	removed, _ := resource.Diff(s.Old.List("VPCs"), s.New.List("VPCs"))
	for _, vpc := range removed {
		if err == nil && slices.ContainsFunc(zone.List("VPCs"), func(v any) bool { return resource.Equal(v, vpc) }) {
			err = s.Do(ctx, "route53:DisassociateVPCFromHostedZone", values{"HostedZoneId": s.ID, "VPC": vpc})
		}
	}
	return err
}

func healthCheckType() *resource.Type {
	const config = "HealthCheckConfig"
	return &resource.Type{
		Create: resource.Operation{Action: "route53:CreateHealthCheck",
			Prepare: func(_ context.Context, s *step, in values) error {
				in["CallerReference"] = s.Token
				return nil
			}},
		ID: "HealthCheck.Id",
		Setters: []resource.Operation{{Coded: config, Do: updateHealthCheck,
			Like: map[string]string{config: "route53:CreateHealthCheck." + config}}},
		Delete: resource.Operation{Action: "route53:DeleteHealthCheck", ID: "HealthCheckId"},
		Read:   resource.Operation{Action: "route53:GetHealthCheck", ID: "HealthCheckId"}, Item: "HealthCheck",
		Attributes: map[string]string{"HealthCheckId": "ID"},
		Tags:       tagging("HealthCheckTags", "healthcheck"),
		Refused: config + "." + strings.Join([]string{"AlarmIdentifier", "InsufficientDataHealthStatus", "MeasureLatency",
			"Regions", "RoutingControlArn"}, " "+config+"."),
		Check: func(p values) []resource.Problem {
			return p.Only(config+".Type", "CALCULATED HTTP HTTP_STR_MATCH HTTPS HTTPS_STR_MATCH TCP")
		},
	}
}

func updateHealthCheck(ctx context.Context, s *step) error {
	old, next := s.Old.Map("HealthCheckConfig"), s.New.Map("HealthCheckConfig")
	secure := strings.HasPrefix(next.String("Type"), "HTTPS")
	defaults := values{"EnableSNI": secure, "FailureThreshold": 3, "HealthThreshold": 0, "IPAddress": "",
		"Inverted": false, "Port": 80, "SearchString": ""}
	if secure {
		defaults["Port"] = 443
	}
	in := maps.Clone(next)
	delete(in, "Type") // a change of these two replaces the check
	delete(in, "RequestInterval")
	var reset []string
	for _, name := range slices.Sorted(maps.Keys(old)) {
		switch {
		case len(next.List(name)) > 0:
		case name == "ChildHealthChecks" || name == "FullyQualifiedDomainName" || name == "ResourcePath":
			reset = append(reset, name)
		default:
			in.Set(name, defaults[name])
		}
	}
	in["HealthCheckId"], in["ResetElements"] = s.ID, reset
	return s.Do(ctx, "route53:UpdateHealthCheck", in)
}
