package search

import (
	"eucad/api/console/page"
	"eucad/api/console/parameter"
	"eucad/api/query"
	"eucad/api/ssm/wire"
	"eucad/store/module/ssm"
)

func parameters(r *page.Request) ([]Resource, error) {
	return items(r, "parameters", "ssm_parameter", &wire.DescribeParametersInput{MaxResults: new(int64(50))},
		func(out *wire.DescribeParametersOutput) (found []Resource) {
			for _, p := range out.Parameters {
				found = append(found, Resource{ID: *p.Name, URL: page.URL("/parameters/detail", "name", *p.Name),
					Texts: []string{query.Val(p.Description)}, row: parameter.Key(r, *p.Name), arn: *p.ARN})
			}
			return found
		})
}

// ssmResource returns a document or an association, whose page is below path.
func ssmResource(r *page.Request, kind, id, path string) Resource {
	return Resource{ID: id, URL: page.URL(path+"/detail", "id", id),
		row: ssm.ResourceID(r.Session.Viewer.Account, kind, id),
		arn: r.ARN("ssm", kind+"/"+id)}
}

func commandDocuments(r *page.Request) ([]Resource, error) {
	own := []wire.DocumentKeyValuesFilter{{Key: new("Owner"), Values: []string{"Self"}}}
	return items(r, "documents", "ssm_document", &wire.ListDocumentsInput{Filters: own},
		func(out *wire.ListDocumentsOutput) (found []Resource) {
			for _, d := range out.DocumentIdentifiers {
				found = append(found, ssmResource(r, "document", *d.Name, "/commands/documents"))
			}
			return found
		})
}

func associations(r *page.Request) ([]Resource, error) {
	return items(r, "associations", "ssm_association", &wire.ListAssociationsInput{},
		func(out *wire.ListAssociationsOutput) (found []Resource) {
			for _, a := range out.Associations {
				x := ssmResource(r, "association", *a.AssociationId, "/commands/associations")
				x.Name, x.Texts = query.Val(a.AssociationName), []string{*a.Name}
				found = append(found, x)
			}
			return found
		})
}
