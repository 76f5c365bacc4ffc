package ui

import (
	"net/url"
	"strings"
)

// resourcePaths has the lists of EC2's resources, by the prefix of their IDs.
var resourcePaths = map[string]string{
	"i": "/instances", "ami": "/images", "key": "/key-pairs", "sir": "/spot-requests", "cr": "/reservations",
	"lt":  "/launch-templates",
	"vol": "/volumes", "snap": "/snapshots",
	"vpc": "/vpcs", "subnet": "/subnets", "sg": "/security-groups", "eipalloc": "/addresses",
	"acl": "/network-acls",
}

// Resource returns the ID of an EC2 resource, as a link if it has a page.
func Resource(id string) Value {
	v := Mono(id)
	if prefix, _, _ := strings.Cut(id, "-"); resourcePaths[prefix] != "" {
		v.URL = resourcePaths[prefix] + "/" + url.PathEscape(id)
	}
	return v
}

// InstanceTabs returns the tabs of an instance's pages.
func InstanceTabs(id string) []Value {
	base := Resource(id).URL
	return []Value{Link("Overview", base), Link("Shell", base+"/shell"), Link("Serial console", base+"/serial"),
		Link("Screen", base+"/screen"), Link("Console output", base+"/output")}
}
