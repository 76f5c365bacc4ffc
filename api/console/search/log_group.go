package search

import (
	"eucad/api/console/loggroup"
	"eucad/api/console/page"
	"eucad/api/logs/wire"
)

func logGroups(r *page.Request) ([]Resource, error) {
	return items(r, "log groups", "logs_group", &wire.ListLogGroupsInput{Limit: new(int64(1000))},
		func(out *wire.ListLogGroupsOutput) (found []Resource) {
			for _, g := range out.LogGroups {
				found = append(found, Resource{ID: *g.LogGroupName, URL: loggroup.Link(*g.LogGroupName).URL,
					arn: *g.LogGroupArn, row: *g.LogGroupArn})
			}
			return found
		})
}
