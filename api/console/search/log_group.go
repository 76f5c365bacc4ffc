package search

import (
	"eucad/api/console/loggroup"
	"eucad/api/console/page"
	"eucad/api/logs/wire"
)

// logGroups does not call the cheaper ListLogGroups, which ReadOnlyAccess does not allow.
func logGroups(r *page.Request) ([]Resource, error) {
	return items(r, "log groups", "logs_group", &wire.DescribeLogGroupsInput{},
		func(out *wire.DescribeLogGroupsOutput) (found []Resource) {
			for _, g := range out.LogGroups {
				found = append(found, Resource{ID: *g.LogGroupName, URL: loggroup.Link(*g.LogGroupName).URL,
					arn: *g.LogGroupArn, row: *g.LogGroupArn})
			}
			return found
		})
}
