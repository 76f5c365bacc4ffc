package metric

import (
	"slices"

	"eucad/api/cloudwatch/wire"
	"eucad/api/console/page"
	ec2 "eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

// CloudWatch knows an instance only by its ID, and people know it by its tag Name.

const (
	instanceDimension = "InstanceId"

	maxNamesakes = 20  // instances of one name whose metrics are listed; each needs a call
	maxNamed     = 200 // instances whose names a list shows; EC2's limit on a filter's values
)

func instanceOf(m *wire.Metric) string {
	for _, d := range m.Dimensions {
		if *d.Name == instanceDimension {
			return *d.Value
		}
	}
	return ""
}

func describeNames(r *page.Request, filter string, values []string, limit int64) ([]ec2.TagDescription, error) {
	out, err := r.Call[ec2.DescribeTagsOutput](&ec2.DescribeTagsInput{MaxResults: &limit, Filters: []ec2.Filter{
		{Name: new("resource-type"), Values: []string{"instance"}}, {Name: new("key"), Values: []string{"Name"}},
		{Name: &filter, Values: values}}})
	return out.Tags, err
}

// instancesNamed returns the IDs of the instances that have a name, which may have wildcards. An ID stands for itself.
func instancesNamed(r *page.Request, name string) (ids []string, _ error) {
	if cloud.CheckID("i", name) == nil {
		return []string{name}, nil
	}
	tags, err := describeNames(r, "value", []string{name}, maxNamesakes+1)
	for _, t := range tags {
		ids = append(ids, *t.ResourceId)
	}
	return ids, err
}

// nameTags returns the names of the metrics' instances by ID, as far as the user may read them.
func nameTags(r *page.Request, metrics []wire.Metric) map[string]string {
	var ids []string
	for _, m := range metrics {
		if id := instanceOf(&m); id != "" && len(ids) < maxNamed && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	if ids == nil {
		return nil
	}
	names := map[string]string{}
	tags, _ := describeNames(r, "resource-id", ids, maxNamed)
	for _, t := range tags {
		names[*t.ResourceId] = query.Val(t.Value)
	}
	return names
}
