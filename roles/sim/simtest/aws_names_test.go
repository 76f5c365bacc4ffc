package simtest

import (
	"regexp"

	"eucad/store/cloud"
)

var describedVpc = regexp.MustCompile(`<vpcId>(vpc-[0-9a-f]+)<`)

// changeAWSNames sets a scope for the account's VPCs. checkNetworks then wants it on all their hosts.
func (c *client) changeAWSNames(account string) {
	_, body := c.do(account, "DescribeVpcs")
	for _, vpc := range all(describedVpc, body) {
		c.do(account, "CreateTags", "ResourceId.1", vpc, "Tag.1.Key", cloud.AWSNamesTag,
			"Tag.1.Value", cloud.AWSNamesScopes[c.calls%len(cloud.AWSNamesScopes)])
	}
}
