package iam

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"eucad/api/iam/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/iam"
)

var linkedRoleActions = actions{
	"CreateServiceLinkedRole":            write((*server).createServiceLinkedRole),
	"DeleteServiceLinkedRole":            write((*server).deleteServiceLinkedRole),
	"GetServiceLinkedRoleDeletionStatus": read((*server).getServiceLinkedRoleDeletionStatus),
}

// linkedRoles describes the service-linked roles, by service principal without ".amazonaws.com".
var linkedRoles = map[string]struct {
	name, policy string
	suffixes     bool // it accepts a CustomSuffix
}{
	"autoscaling":          {"AutoScaling", "AutoScalingServiceRolePolicy", true},
	"ec2fleet":             {"EC2Fleet", "AWSEC2FleetServiceRolePolicy", false},
	"ecs":                  {"ECS", "AmazonECSServiceRolePolicy", false},
	"eks":                  {"AmazonEKS", "AmazonEKSServiceRolePolicy", false},
	"elasticloadbalancing": {"ElasticLoadBalancing", "AWSElasticLoadBalancingServiceRolePolicy", false},
	"es":                   {"AmazonElasticsearchService", "AmazonElasticsearchServiceRolePolicy", false},
	"opensearchservice":    {"AmazonOpenSearchService", "AmazonOpenSearchServiceRolePolicy", false},
	"rds":                  {"RDS", "AmazonRDSServiceRolePolicy", false},
	"servicequotas":        {"ServiceQuotas", "ServiceQuotasServiceRolePolicy", false},
	"spot":                 {"EC2Spot", "AWSEC2SpotServiceRolePolicy", false},
	"spotfleet":            {"EC2SpotFleet", "AWSEC2SpotFleetServiceRolePolicy", false},
	"ssm":                  {"AmazonSSM", "AmazonSSMServiceRolePolicy", false},
}

const linkedTrust = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"Service":%q},` +
	`"Action":"sts:AssumeRole"}]}`

func (*server) createServiceLinkedRole(
	ctx context.Context, tx store.Tx, in *wire.CreateServiceLinkedRoleInput,
) (*wire.CreateServiceLinkedRoleOutput, error) {
	service := *in.AWSServiceName
	prefix, isService := strings.CutSuffix(service, ".amazonaws.com")
	template, known := linkedRoles[prefix]
	r := iam.Entity{ID: iam.NewID("AROA"), AccountID: accountOf(ctx), Type: iam.Role, Created: tx.Now(),
		Name: "AWSServiceRoleFor" + template.name, Path: linkedPath + service + "/", LinkedService: service,
		Trust: fmt.Sprintf(linkedTrust, service), MaxSession: minSessionLimit * time.Second,
		Attached: []string{iam.ARN("aws", "policy", linkedPath, template.policy)}}
	if in.CustomSuffix != nil {
		r.Name += "_" + *in.CustomSuffix
	}
	err := cmp.Or(authorize(ctx, resource{arn: r.ARN(), keys: conditionKey("iam:AWSServiceName", service)}),
		longName.check("aWSServiceName", &service), shortName.check("roleName", &r.Name),
		configureRole(&r, in.Description, nil))
	switch {
	case err != nil:
		return nil, err
	case !known || !isService:
		return nil, cloud.Faultf("InvalidInput", "Cannot find a role template for %s. These services have one: %s.",
			service, strings.Join(slices.Sorted(maps.Keys(linkedRoles)), ", "))
	case in.CustomSuffix != nil && !template.suffixes:
		return nil, cloud.Faultf("InvalidInput", "Custom suffix is not allowed for %s", service)
	}
	err = addEntity(ctx, tx, &r)
	if cloud.FaultCode(err) == cloud.EntityExists { // clients that create the role on demand match this text
		return nil, cloud.Faultf("InvalidInput",
			"Service role name %s has been taken in this account, please try a different suffix.", r.Name)
	}
	return &wire.CreateServiceLinkedRoleOutput{Role: new(listedRole(&r))}, err
}

// deleteServiceLinkedRole deletes the role at once, because no service of eucad depends on one.
// The task's ID holds the role's path, name and unique ID, so the task need not be stored.
func (*server) deleteServiceLinkedRole(
	ctx context.Context, tx store.Tx, in *wire.DeleteServiceLinkedRoleInput,
) (*wire.DeleteServiceLinkedRoleOutput, error) {
	r, err := target(ctx, tx, iam.Role, *in.RoleName)
	if err != nil {
		return nil, err
	}
	if r.LinkedService == "" {
		return nil, cloud.Faultf("NoSuchEntity", "The role %s is not a service-linked role.", r.Name)
	}
	task := "task" + r.Path + r.Name + "/" + r.ID
	return &wire.DeleteServiceLinkedRoleOutput{DeletionTaskId: &task}, iam.Entities.Delete(ctx, tx, r)
}

var deletionTaskForm = regexp.MustCompile(`^task(` + linkedPath + `[^/]+/)([^/]+)/(AROA[A-Z2-7]{17})$`)

func (*server) getServiceLinkedRoleDeletionStatus(
	ctx context.Context, rx store.Rx, in *wire.GetServiceLinkedRoleDeletionStatusInput,
) (*wire.GetServiceLinkedRoleDeletionStatusOutput, error) {
	notFound := cloud.Faultf("NoSuchEntity", "Cannot find the deletion task %s.", cloud.Clip(*in.DeletionTaskId))
	m := deletionTaskForm.FindStringSubmatch(*in.DeletionTaskId)
	if m == nil {
		return nil, cmp.Or[error](authorizeAccount(ctx), notFound)
	}
	path, name, id := m[1], m[2], m[3]
	if err := authorize(ctx, resource{arn: iam.ARN(accountOf(ctx), string(iam.Role), path, name)}); err != nil {
		return nil, err
	}
	r, exists, err := iam.Entities.Find(ctx, rx, id)
	if exists && r.AccountID == accountOf(ctx) {
		return nil, notFound
	}
	return &wire.GetServiceLinkedRoleDeletionStatusOutput{Status: new("SUCCEEDED")}, err
}
