package check

import (
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"strings"
	"testing"
)

const (
	onlyTags  = "AWS lets only its tags change"
	immutable = "AWS does not let it change"
	deed      = "it does something once, and leaves no resource"
)

// creations has the actions with which each of the console's packages creates something, and those with which it edits
// and deletes that. A reason stands where there is no such action. IAM's pages spell User, Group and Role as *.
var creations = map[string][][3]string{
	"address": {{"AllocateAddress", "AssociateAddress", "ReleaseAddress"}},
	"alarm": {{"PutMetricAlarm", "PutMetricAlarm", "DeleteAlarms"},
		{"PutCompositeAlarm", "PutCompositeAlarm", "DeleteAlarms"}},
	"balancer": {{"CreateLoadBalancer", "SetSecurityGroups", "DeleteLoadBalancer"},
		{"CreateListener", "ModifyListener", "DeleteListener"}, {"CreateRule", "ModifyRule", "DeleteRule"},
		{"CreateLoadBalancerListeners", "SetLoadBalancerListenerSSLCertificate", "DeleteLoadBalancerListeners"},
		{"CreateTargetGroup", "ModifyTargetGroup", "DeleteTargetGroup"}},
	"bucket": {{"CreateBucket", "PutBucketPolicy", "DeleteBucket"}, {"PutObject", "PutObject", "DeleteObject"}},
	"certificate": {{"RequestCertificate", onlyTags, "DeleteCertificate"},
		{"ImportCertificate", "ImportCertificate", "DeleteCertificate"}},
	"command": {{"CreateAssociation", "UpdateAssociation", "DeleteAssociation"},
		{"CreateDocument", "UpdateDocument", "DeleteDocument"}},
	"dashboard": {{"PutDashboard", "PutDashboard", "DeleteDashboards"}},
	"database": {{"CreateDBInstance", "ModifyDBInstance", "DeleteDBInstance"},
		{"CreateDBCluster", "ModifyDBCluster", "DeleteDBCluster"}, {"CreateDBSnapshot", immutable, "DeleteDBSnapshot"},
		{"CreateDBClusterSnapshot", immutable, "DeleteDBClusterSnapshot"},
		{"CreateDBSubnetGroup", "a VPC's databases share it", "it is kept for restores"}},
	"dns": {{"CreateHealthCheck", "UpdateHealthCheck", "DeleteHealthCheck"},
		{"CreateHostedZone", "UpdateHostedZoneComment", "DeleteHostedZone"}},
	"event": {{"CreateEventBus", "UpdateEventBus", "DeleteEventBus"}, {"PutRule", "PutRule", "DeleteRule"},
		{"PutTargets", "PutTargets", "RemoveTargets"}},
	"function": {{"CreateFunction", "UpdateFunctionConfiguration", "DeleteFunction"}},
	"iam": {{"CreateUser", "Update*", "Delete*"}, {"CreateGroup", "Update*", "Delete*"},
		{"CreateRole", "UpdateRole", "Delete*"}, {"CreatePolicy", "CreatePolicyVersion", "DeletePolicy"},
		{"CreatePolicyVersion", immutable, "DeletePolicyVersion"}, {"CreateAccessKey", "UpdateAccessKey", "DeleteAccessKey"},
		{"CreateLoginProfile", "UpdateLoginProfile", "DeleteLoginProfile"},
		{"CreateInstanceProfile", "it is created and deleted with its role", "DeleteInstanceProfile"},
		{"CreateVirtualMFADevice", onlyTags, "DeleteVirtualMFADevice"}},
	"image": {{"CreateImage", "ModifyImageAttribute", "DeregisterImage"},
		{"ImportImage", "ModifyImageAttribute", "DeregisterImage"}},
	"instance": {{"RunInstances", "ModifyInstanceAttribute", "TerminateInstances"},
		{"CreateReplaceRootVolumeTask", deed, deed}},
	"keypair": {{"CreateKeyPair", onlyTags, "DeleteKeyPair"}, {"ImportKeyPair", onlyTags, "DeleteKeyPair"}},
	"kms": {{"CreateKey", "UpdateKeyDescription", "ScheduleKeyDeletion"}, {"CreateAlias", "UpdateAlias", "DeleteAlias"},
		{"CreateGrant", immutable, "RevokeGrant"}},
	"launchtemplate": {{"CreateLaunchTemplate", "CreateLaunchTemplateVersion", "DeleteLaunchTemplate"},
		{"CreateLaunchTemplateVersion", immutable, "DeleteLaunchTemplateVersions"}},
	"lifecycle": {{"CreateLifecyclePolicy", "UpdateLifecyclePolicy", "DeleteLifecyclePolicy"}},
	"loggroup": {{"CreateLogGroup", "PutRetentionPolicy", "DeleteLogGroup"},
		{"PutMetricFilter", "PutMetricFilter", "DeleteMetricFilter"}},
	"messaging": {{"CreateQueue", "SetQueueAttributes", "DeleteQueue"},
		{"CreateTopic", "SetTopicAttributes", "DeleteTopic"}, {"Subscribe", "SetSubscriptionAttributes", "Unsubscribe"}},
	"networkacl": {{"CreateNetworkAcl", "ReplaceNetworkAclAssociation", "DeleteNetworkAcl"},
		{"CreateNetworkAclEntry", "ReplaceNetworkAclEntry", "DeleteNetworkAclEntry"}},
	"parameter":  {{"PutParameter", "PutParameter", "DeleteParameter"}},
	"recyclebin": {{"CreateRule", "UpdateRule", "DeleteRule"}},
	"reservation": {{"CreateCapacityReservation", "ModifyCapacityReservation", "CancelCapacityReservation"},
		{"PurchaseCapacityBlock", onlyTags, "AWS does not let it be cancelled"}},
	"scaling": {{"CreateAutoScalingGroup", "UpdateAutoScalingGroup", "DeleteAutoScalingGroup"},
		{"PutScalingPolicy", "PutScalingPolicy", "DeletePolicy"}, {"CreateOrUpdateTags", "CreateOrUpdateTags", "DeleteTags"}},
	"secret":        {{"CreateSecret", "UpdateSecret", "DeleteSecret"}},
	"securitygroup": {{"CreateSecurityGroup", "ModifySecurityGroupRules", "DeleteSecurityGroup"}},
	"snapshot":      {{"CreateSnapshot", "ModifySnapshotAttribute", "DeleteSnapshot"}},
	"spot":          {{"RequestSpotInstances", onlyTags, "CancelSpotInstanceRequests"}},
	"stack": {{"CreateStack", "CreateChangeSet", "DeleteStack"},
		{"CreateChangeSet", immutable, "DeleteChangeSet"}},
	"tag":    {{"CreateTags", "CreateTags", "DeleteTags"}},
	"volume": {{"CreateVolume", "ModifyVolume", "DeleteVolume"}},
	"vpc": {{"CreateVpc", "CreateSubnet", "DeleteVpc"}, {"CreateSubnet", "ModifySubnetAttribute", "DeleteSubnet"},
		{"CreateRouteTable", "CreateRoute", "DeleteRouteTable"}, {"CreateRoute", "ReplaceRoute", "DeleteRoute"},
		{"CreateInternetGateway", onlyTags, "DeleteInternetGateway"}, {"CreateNatGateway", onlyTags, "DeleteNatGateway"},
		{"CreateLocalGatewayRouteTableVpcAssociation", onlyTags, "DeleteLocalGatewayRouteTableVpcAssociation"}},
}

// TestConsoleEditsWhatItCreates goes by the actions that the pages' source names. It does not find a new creation whose
// name begins with Put, because most such actions only change a setting.
func TestConsoleEditsWhatItCreates(t *testing.T) {
	t.Parallel()
	action := regexp.MustCompile(`^(?:\w+:)?([A-Z][\w*]+)$`)
	creation := regexp.MustCompile(`^(\w+:(Create|Allocate|Import|Request|Purchase|Run)|Create)[A-Z]`)
	listed := map[string]bool{"CreateVolumePermission": true} // an attribute, not an action
	for _, all := range creations {
		for _, c := range all {
			listed[c[0]] = true
		}
	}
	named := map[[2]string]bool{}
	handWritten(t, func(name string, src []byte) {
		below, ok := strings.CutPrefix(name, "api/console/")
		if !ok || strings.HasSuffix(name, "_test.go") || strings.HasPrefix(below, "consoletest/") {
			return
		}
		f, err := parser.ParseFile(token.NewFileSet(), name, src, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		pkg, _, _ := strings.Cut(below, "/")
		for n := range ast.Preorder(f) {
			e, _ := n.(ast.Expr)
			text, _ := literal(e)
			if wire, ok := n.(*ast.SelectorExpr); ok && strings.HasSuffix(wire.Sel.Name, "Input") {
				text = "api:" + strings.TrimSuffix(wire.Sel.Name, "Input")
			}
			if m := action.FindStringSubmatch(text); m != nil {
				if named[[2]string{pkg, m[1]}] = true; creation.MatchString(text) && !listed[m[1]] {
					t.Errorf("%s uses %s: add forms that edit and delete its result, and list them in creations", name, text)
				}
			}
		}
	})
	for pkg, all := range creations {
		for _, c := range all {
			for _, a := range c {
				if !strings.Contains(a, " ") && !named[[2]string{pkg, a}] {
					t.Errorf("api/console/%s does not use %s, which creations lists for %s", pkg, a, c[0])
				}
			}
		}
	}
}

// A form made by hand could forget the permission, or the list of what it deletes.
func TestConsoleConfirmsInOneWay(t *testing.T) {
	t.Parallel()
	handWritten(t, func(name string, src []byte) {
		ours := strings.HasPrefix(name, "api/console/") && name != "api/console/ui/confirm.go"
		if ours && regexp.MustCompile(`\bDanger(: | = )true`).Match(src) {
			t.Errorf("%s makes a dangerous form itself: use ui.Confirmation", name)
		}
	})
}
