package integration

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

// createsSomething matches the actions that can bring a new resource type.
var createsSomething = regexp.MustCompile(
	`^(Allocate|Associate|Attach|Authorize|Copy|Create|Import|Purchase|Put|Register|Request|Run|Subscribe|Upload)`)

// withoutType lists, by reason, those that the stacks of TestTypes do not call.
var withoutType = map[string]string{
	"AWS has no type": `acm:ImportCertificate autoscaling:AttachInstances ec2:CopyImage ec2:CopySnapshot
		ec2:CreateDefaultSubnet ec2:CreateDefaultVpc ec2:CreateImage ec2:CreateReplaceRootVolumeTask ec2:CreateSnapshots
		ec2:CreateSubnetCidrReservation ec2:ImportImage ec2:ImportSnapshot ec2:PurchaseCapacityBlock ec2:RegisterImage
		ec2:RequestSpotInstances iam:CreateAccountAlias kms:CreateGrant rds:CopyDBClusterSnapshot rds:CopyDBSnapshot
		rds:CreateDBClusterSnapshot rds:CreateDBSnapshot`,
	"AWS has no property": `s3:PutBucketRequestPayment`,
	"it carries data": `ebs:PutSnapshotBlock events:PutEvents logs:PutLogEvents monitoring:PutMetricData s3:CopyObject
		s3:CreateMultipartUpload s3:PutObject s3:PutObjectAcl s3:PutObjectLegalHold s3:PutObjectRetention
		s3:PutObjectTagging s3:UploadPart s3:UploadPartCopy`,
	"the type refuses all but the default": `s3:PutBucketAbac`,
	"a type calls it, but not in these templates": `autoscaling:AttachLoadBalancers ec2:AssociateIamInstanceProfile
		ec2:CreateLocalGatewayRouteTableVpcAssociation ec2:CreateSnapshot ec2:ImportKeyPair iam:CreateLoginProfile
		logs:AssociateKmsKey`,
}

// A callLog records which of those actions the stacks of TestTypes have called.
type callLog struct {
	mu     sync.Mutex
	called map[string]bool
}

func (l *callLog) add(in *injector) {
	attempts, _ := in.arm(nil)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range in.c.FrontEnd().Services() {
		for _, name := range s.Served() {
			if action := s.Name + ":" + name; createsSomething.MatchString(name) && s.Name != "cloudformation" {
				l.called[action] = l.called[action] || attempts[action] > 0
			}
		}
	}
}

// check requires a resource type for everything that can be created.
func (l *callLog) check(t *testing.T) {
	for _, actions := range withoutType {
		for action := range strings.FieldsSeq(actions) {
			if called, served := l.called[action]; called || !served {
				t.Errorf("remove %s from withoutType: a stack calls it, or it is not served", action)
			}
			delete(l.called, action)
		}
	}
	for _, action := range slices.Sorted(maps.Keys(l.called)) {
		if !l.called[action] {
			t.Errorf("no stack calls %s: add a type or a template, or give the reason in withoutType", action)
		}
	}
}
