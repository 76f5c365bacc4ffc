package cloudformation

import (
	"strings"

	"eucad/store/cloud"
)

// workarounds say what to use instead of an unserved type. The first entry counts that has a prefix of the type.
var workarounds = []struct{ types, advice string }{
	{"AWS::Serverless::", "Use the types AWS::Lambda::* instead."},
	{"AWS::ApiGateway", "Call the function through an AWS::Lambda::Url, or as a load balancer's target."},
	{"AWS::EFS:: AWS::FSx::", "Export an EBS volume from an instance over NFS, or keep the files in S3."},
	{"AWS::RDS::DBSecurityGroup", "Name an AWS::EC2::SecurityGroup in the database's VPCSecurityGroups."},
	{"AWS::RDS::DBProxy", "Connect to the database's own endpoint."},
	{"AWS::RDS::GlobalCluster", "A cloud has one region. Give the cluster readers in other zones."},
	{"AWS::DocDB:: AWS::ElastiCache:: AWS::MemoryDB::",
		"Run the database on an instance with an EBS volume, or pass an existing one's address as a parameter."},
	{"AWS::ECR::", "Use an outside registry, or run one on an instance. " +
		"To bootstrap the CDK, use the template that `eucad cdk-template` prints."},
	{"AWS::ECS:: AWS::EKS:: AWS::AppRunner::",
		"Start the containers or Kubernetes from the user data of an Auto Scaling group."},
	{"AWS::EC2::VPN AWS::EC2::ClientVpn AWS::EC2::CustomerGateway",
		"Run a VPN server on an instance with SourceDestCheck set to false, and route to that instance."},
	{"AWS::EC2::TransitGateway", "Connect the VPCs with AWS::EC2::VPCPeeringConnection."},
}

func workaround(typeName string) string {
	for _, w := range workarounds {
		for prefix := range strings.FieldsSeq(w.types) {
			if strings.HasPrefix(typeName, prefix) {
				return " " + w.advice
			}
		}
	}
	return ""
}

func (p *proposal) refuseType(line int, name, typeName string) {
	p.refuse(line, "%s: the type %s is not supported by this cloud.%s", name, cloud.Clip(typeName), workaround(typeName))
}
