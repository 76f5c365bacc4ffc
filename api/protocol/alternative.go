package protocol

import "strings"

// Alternative returns what to append to the refusal of a service, or of one of its actions or parameters: a space and
// a sentence that says what to use instead. It returns "" if there is nothing.
func Alternative(service, name string) string {
	switch service {
	case "elasticfilesystem", "fsx":
		return " Run an NFS server on an instance with a volume, or keep the files in S3."
	case "elasticache", "memorydb", "redshift":
		return " Run the database on an instance with a volume, and schedule snapshots with Data Lifecycle Manager."
	case "ecs", "eks":
		return " Run the containers on instances; see docs/use/kubernetes.md."
	case "ecr", "ecr-public":
		return " Run a container registry on an instance, with its images in S3."
	}
	for _, a := range [...]struct{ service, part, text string }{
		{"ec2", "TransitGateway", " Connect the VPCs with VPC peering."},
		{"ec2", "Vpn", insteadOfVPN},
		{"ec2", "Vgw", insteadOfVPN},
		{"ec2", "CustomerGateway", insteadOfVPN},
		{"ec2", "Ipam", " Specify the CIDR blocks of VPCs and subnets yourself."},
		{"rds", "DBProx", " Connect to the database's endpoint, or run PgBouncer or ProxySQL on an instance."},
		{"rds", "HttpEndpoint", " Connect to the cluster's endpoint with the engine's own driver."},
		{"rds", "ClusterEndpoint", " Use the cluster's reader endpoint, or the endpoint of one of its instances."},
		{"rds", "OptionGroup", " Option groups have no options here. Use a parameter group."},
		{"logs", "StartQuery", " Search with FilterLogEvents."},
	} {
		if a.service == service && strings.Contains(strings.ToLower(name), strings.ToLower(a.part)) {
			return a.text
		}
	}
	return ""
}

const insteadOfVPN = " Run a VPN server on an instance, or ask the operator for a local gateway to the site's network."
