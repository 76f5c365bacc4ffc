package owner

import (
	"cmp"
	"slices"
	"strings"

	cfn "eucad/api/cloudformation/wire"
	"eucad/api/console/page"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// maxLookups limits the calls for a form about many selected rows, because each resource needs one.
const maxLookups = 10

// A Finder returns the owners of the resources that a request is about.
type Finder func(*page.Request) []Owner

// names returns the path's {id} or {name}, or else the parameters id or name.
func names(r *page.Request) []string {
	if one := cmp.Or(r.PathValue("id"), r.PathValue("name")); one != "" {
		return []string{one}
	}
	if ids, err := r.IDs(); err == nil {
		return ids
	}
	return []string{r.FormValue("name")}
}

// EC2 is the Finder for EC2's resources, whose IDs are the path's {id} or the parameters id.
var EC2 Finder = tagged

func tagged(r *page.Request) (owners []Owner) {
	if !r.May("ec2:DescribeTags") {
		return nil
	}
	ids := names(r)
	out, _ := r.Call[wire.DescribeTagsOutput](&wire.DescribeTagsInput{Filters: []wire.Filter{
		{Name: new("key"), Values: []string{stackIDTag, groupTag}}, {Name: new("resource-id"), Values: ids}}})
	owners = make([]Owner, len(ids))
	for _, t := range out.Tags {
		if i := slices.Index(ids, query.Val(t.ResourceId)); i >= 0 {
			owners[i].read(query.Val(t.Key), query.Val(t.Value))
		}
	}
	return owners
}

// Of returns the Finder for a type of resource whose physical IDs are the path's {id} or {name}, or the parameters id
// or name. The type may be a prefix, such as "AWS::ElasticLoadBalancing".
func Of(resourceType string) Finder {
	return Converted(resourceType, func(_ *page.Request, name string) string { return name })
}

// Converted is Of for pages that do not name a resource by its physical ID.
func Converted(resourceType string, physicalID func(r *page.Request, name string) string) Finder {
	return func(r *page.Request) (owners []Owner) {
		all := names(r)
		for _, name := range all[:min(len(all), maxLookups)] {
			owners = append(owners, Find(r, resourceType, physicalID(r, name)))
		}
		return owners
	}
}

// Find returns the stack that has a resource. It also finds those that get no tags from their stack.
func Find(r *page.Request, resourceType, physicalID string) Owner {
	if physicalID == "" || !r.May("cloudformation:DescribeStackResources") {
		return Owner{}
	}
	out, _ := r.Call[cfn.DescribeStackResourcesOutput](&cfn.DescribeStackResourcesInput{PhysicalResourceId: &physicalID})
	for _, x := range out.StackResources {
		if query.Val(x.PhysicalResourceId) == physicalID && strings.HasPrefix(*x.ResourceType, resourceType) {
			return Owner{Stack: *x.StackId}
		}
	}
	return Owner{}
}
