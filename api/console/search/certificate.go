package search

import (
	"eucad/api/console/certificate"
	"eucad/api/console/page"
)

func certificates(r *page.Request) (found []Resource, err error) {
	all, err := certificate.List(r)
	for _, c := range all {
		found = append(found, Resource{ID: c.ARN, Name: c.Link().Text, URL: c.Link().URL, Texts: c.Names, arn: c.ARN})
	}
	return found, err
}
