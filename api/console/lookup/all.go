package lookup

import (
	"time"

	"eucad/api/console/page"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// These functions return all resources of a type through page.Items. Each call copies the list, so a page that shows
// only a part of it should call them within page.Cached.

// AllVpcs returns the account's VPCs.
func AllVpcs(r *page.Request) ([]wire.Vpc, error) {
	return page.Items(r, page.Collection[wire.Vpc]{Name: "VPCs", Table: "vpc",
		Key: func(v *wire.Vpc) (id, order string) { return *v.VpcId, "" },
		List: func(ids []string) ([]wire.Vpc, error) {
			out, err := r.Call[wire.DescribeVpcsOutput](&wire.DescribeVpcsInput{Filters: Only("vpc-id", ids)})
			return out.Vpcs, err
		}})
}

// AllSubnets returns the subnets for which a filter has a value, or all for the value "". Their numbers of free
// addresses can be out of date.
func AllSubnets(r *page.Request, filter, value string) ([]wire.Subnet, error) {
	return page.Items(r, page.Collection[wire.Subnet]{Name: "subnets with " + filter + " " + value, Table: "subnet",
		Key: func(s *wire.Subnet) (id, order string) { return *s.SubnetId, "" },
		List: func(ids []string) ([]wire.Subnet, error) {
			out, err := r.Call[wire.DescribeSubnetsOutput](
				&wire.DescribeSubnetsInput{Filters: Only("subnet-id", ids, filter, value)})
			return out.Subnets, err
		}})
}

// AllGroups returns the security groups of a VPC, or of all VPCs for "".
func AllGroups(r *page.Request, vpc string) ([]wire.SecurityGroup, error) {
	return page.Items(r, page.Collection[wire.SecurityGroup]{Name: "groups of " + vpc, Table: "security_group",
		Key: func(g *wire.SecurityGroup) (id, order string) { return *g.GroupId, "" },
		List: func(ids []string) ([]wire.SecurityGroup, error) {
			out, err := r.Call[wire.DescribeSecurityGroupsOutput](
				&wire.DescribeSecurityGroupsInput{Filters: Only("group-id", ids, "vpc-id", vpc)})
			return out.SecurityGroups, err
		}})
}

// AllKeyPairs returns the account's key pairs, without their public keys.
func AllKeyPairs(r *page.Request) ([]wire.KeyPairInfo, error) {
	return page.Items(r, page.Collection[wire.KeyPairInfo]{Name: "key pairs", Table: "key_pair",
		Key: func(k *wire.KeyPairInfo) (id, order string) { return *k.KeyPairId, "" },
		List: func(ids []string) ([]wire.KeyPairInfo, error) {
			out, err := r.Call[wire.DescribeKeyPairsOutput](&wire.DescribeKeyPairsInput{Filters: Only("key-pair-id", ids)})
			return out.KeyPairs, err
		}})
}

// AllTemplates returns the account's launch templates.
func AllTemplates(r *page.Request) ([]wire.LaunchTemplate, error) {
	return page.Items(r, page.Collection[wire.LaunchTemplate]{Name: "launch templates", Table: "launch_template",
		Key: func(t *wire.LaunchTemplate) (id, order string) { return *t.LaunchTemplateId, "" },
		List: func([]string) ([]wire.LaunchTemplate, error) {
			return Templates(r, wire.DescribeLaunchTemplatesInput{})
		}})
}

func allMachineImages(r *page.Request) ([]wire.Image, error) {
	return page.Items(r, page.Collection[wire.Image]{Name: "machine images", Table: "image", Shared: true,
		Key: func(m *wire.Image) (id, order string) { return *m.ImageId, "" },
		List: func(ids []string) ([]wire.Image, error) {
			images, err := Images(r, wire.DescribeImagesInput{Filters: Only("image-id", ids, "image-type", "machine")})
			for _, m := range images {
				deprecated, _ := time.Parse(time.RFC3339, query.Val(m.DeprecationTime)) // most have none
				r.ValidUntil(deprecated)
			}
			return images, err
		}})
}
