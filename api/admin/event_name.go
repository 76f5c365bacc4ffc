package admin

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"eucad/store"
	"eucad/store/base/lazy"
	"eucad/store/module/iam"
	"eucad/store/module/route53"
)

// resourceTypes has the users' terms for the tables whose own names, with spaces for underscores, will not do.
var resourceTypes = map[store.Kind]string{
	"acl": "network ACL", "address": "public address", "cluster": "zone", "dedicated_host": "Dedicated Host",
	"dhcp_options": "DHCP options", "egress_gateway": "egress-only gateway", "gateway": "internet gateway",
	"interface": "network interface", "nat_gateway": "NAT gateway", "peering": "VPC peering",
	"root_replacement": "root volume replacement", "spot_request": "Spot request", "tag": "tags",
	"transfer": "import or export", "vpc": "VPC", "vpc_endpoint": "VPC endpoint",

	"iam_account": "IAM settings", "iam_account_alias": "account alias", "iam_account_policy": "account policy",
	"iam_login_profile": "console password", "iam_mfa_device": "MFA device", "iam_oidc_provider": "OIDC provider",
	"iam_policy": "IAM policy", "iam_server_certificate": "server certificate",

	"acm_authority": "certificate authority", "acm_certificate": "certificate",
	"kms_alias": "KMS alias", "kms_grant": "KMS grant", "kms_key": "KMS key",
	"dlm_policy": "lifecycle policy", "rbin_rule": "retention rule",
	"logs_group": "log group", "logs_policy": "log resource policy",
	"secretsmanager_secret": "secret", "secretsmanager_value": "secret version",
	"ssm_parameter": "parameter", "ssm_parameter_version": "parameter version",
	"sqs_queue": "queue", "sns_topic": "topic", "sns_subscription": "subscription",

	"route53_change": "DNS change", "route53_domain": "domain", "route53_health_check": "health check",
	"route53_record": "DNS record", "route53_status": "health check status", "route53_zone": "hosted zone",

	"elb_health": "target health", "elb_listener": "listener", "elb_load_balancer": "load balancer",
	"elb_log_source": "load balancer log", "elb_node": "load balancer node", "elb_rule": "listener rule",
	"elb_target": "target", "elb_target_group": "target group",

	"autoscaling_activity": "scaling activity", "autoscaling_configuration": "launch configuration",
	"autoscaling_group": "Auto Scaling group", "autoscaling_member": "group member",
	"autoscaling_policy": "scaling policy", "autoscaling_refresh": "instance refresh",
	"autoscaling_scheduled_action": "scheduled action",

	"cloudformation_change_set": "change set", "cloudformation_drift": "drift detection",
	"cloudformation_events": "stack events", "cloudformation_export": "stack export",
	"cloudformation_import": "stack import", "cloudformation_resource": "stack resource",
	"cloudformation_signal": "stack signal", "cloudformation_stack": "stack", "cloudformation_version": "stack template",

	"cloudwatch_alarm": "alarm", "cloudwatch_dashboard": "dashboard", "events_bus": "event bus",
	"events_rule": "event rule", "rbin_setting": "Recycle Bin settings", "pool_set": "volume pools",
	"ssm_association": "SSM association", "ssm_command": "SSM command", "ssm_document": "SSM document",
	"ssm_document_version": "SSM document version", "ssm_session": "SSM session",
	"console_sso_provider": "SSO provider", "console_sso_rule": "SSO rule",
}

// entityTypes tells IAM's entities apart by the prefix of their IDs, which also works for deleted ones.
var entityTypes = map[string]string{"AIDA": "IAM user", "AGPA": "IAM group", "AROA": "IAM role",
	"AIPA": "instance profile"}

func resourceType(c store.Change) string {
	if c.Kind == iam.Entities.Kind {
		return entityTypes[c.ID[:min(len(c.ID), 4)]]
	}
	return cmp.Or(resourceTypes[c.Kind], strings.ReplaceAll(string(c.Kind), "_", " "))
}

// nameInID returns the name of a resource whose row's ID contains it, or "".
func nameInID(c store.Change) string {
	switch c.Kind {
	case "kms_alias":
		return strings.TrimPrefix(c.ID, c.AccountID+"/")
	case "ssm_parameter", "ssm_parameter_version":
		name, _, _ := strings.Cut(strings.TrimPrefix(c.ID, c.AccountID), ":")
		return name
	case "secretsmanager_secret", "secretsmanager_value":
		_, name, _ := strings.Cut(c.ID, ":secret:")
		name, _, _ = strings.Cut(name, ":")
		return name[:max(strings.LastIndex(name, "-"), 0)] // an ARN adds a random suffix
	case "logs_group", "logs_policy":
		_, name, _ := strings.Cut(c.ID, ":log-group:")
		return name
	case route53.KindRecord:
		_, name := route53.ParseRecordID(c.ID)
		return name
	case "iam_mfa_device", "iam_oidc_provider", "cloudformation_export":
		_, name, _ := strings.Cut(c.ID, "/")
		return name
	}
	return nameInARN(c.ID)
}

// arnNames captures the parts of an ARN by which its owner knows the resource. The first alternative that fits applies.
var arnNames = lazy.Regexp(`arn:aws:(?:` + strings.Join([]string{
	`elasticloadbalancing:.*:(?:loadbalancer|listener|listener-rule)/(?:app|net)/([^/]+)/`,
	`elasticloadbalancing:.*?:targetgroup/([^/]+)/[0-9a-f]+(.*)`,
	`autoscaling:.*?Name/([^:]+)(?::\w+Name(/.*))?`,
	`cloudformation:.*?:\w+/([^/]+)/[-0-9a-f]{36}(.*)`,
	`(?:sqs|sns):[^:]*:[^:]*:([^:]+)`,
	`[^:]*:[^:]*:[^:]*:[^:/]+[:/](.+)`,
}, "|") + `)`)

// nameInARN returns the name in the ARN that an ID contains, or "".
func nameInARN(id string) string {
	if parts := arnNames().FindStringSubmatch(id); parts != nil {
		return strings.Join(parts[1:], "")
	}
	return ""
}

// resourceNames returns, by ID, the names of the changed resources that users know by name. Deleted ones have none.
func resourceNames(ctx context.Context, rx store.Rx, changes []store.Change) (map[string]string, error) {
	ids, names := map[store.Kind][]string{}, map[string]string{}
	for _, c := range changes {
		if c.Kind == iam.LoginProfiles.Kind { // it has its user's ID
			c.Kind = iam.Entities.Kind
		}
		ids[c.Kind] = append(ids[c.Kind], c.ID)
	}
	entities, err1 := iam.Entities.Among(ctx, rx, ids[iam.Entities.Kind])
	for id, e := range entities {
		names[id] = e.Name
	}
	policies, err2 := iam.Policies.Among(ctx, rx, ids[iam.Policies.Kind])
	for id, p := range policies {
		names[id] = p.Name
	}
	certificates, err3 := iam.ServerCertificates.Among(ctx, rx, ids[iam.ServerCertificates.Kind])
	for id, c := range certificates {
		names[id] = c.Name
	}
	return names, errors.Join(err1, err2, err3)
}
