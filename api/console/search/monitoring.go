package search

import (
	"eucad/api/console/alarm"
	"eucad/api/console/dashboard"
	"eucad/api/console/page"
	"eucad/api/console/scaling"
	"eucad/api/query"
)

func scalingGroups(r *page.Request) (found []Resource, err error) {
	all, err := scaling.List(r)
	for _, g := range all {
		name, texts := *g.AutoScalingGroupName, []string(nil)
		for _, t := range g.Tags {
			texts = append(texts, *t.Key+"="+query.Val(t.Value))
		}
		found = append(found, Resource{ID: *g.AutoScalingGroupARN, Name: name, URL: scaling.Link(name).URL, Texts: texts})
	}
	return found, err
}

func alarms(r *page.Request) (found []Resource, err error) {
	all, more, err := alarm.All(r)
	for _, a := range all {
		texts := []string{query.Val(a.AlarmDescription)}
		for _, d := range a.Dimensions {
			texts = append(texts, *d.Value)
		}
		found = append(found, Resource{ID: *a.AlarmArn, Name: *a.AlarmName, URL: alarm.Link(*a.AlarmName).URL,
			Texts: texts, arn: *a.AlarmArn})
	}
	if more {
		err = page.ErrMore
	}
	return found, err
}

func dashboards(r *page.Request) (found []Resource, err error) {
	all, err := dashboard.List(r)
	for _, d := range all {
		name := *d.DashboardName
		found = append(found, Resource{ID: *d.DashboardArn, Name: name, URL: dashboard.Link(name).URL,
			arn: *d.DashboardArn})
	}
	return found, err
}
