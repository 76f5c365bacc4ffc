package search

import (
	"net/http"
	"net/url"

	"eucad/api/console/kms"
	"eucad/api/console/page"
	"eucad/api/console/recyclebin"
	"eucad/api/console/tagform"
	dlm "eucad/api/dlm/wire"
	"eucad/api/query"
	rbin "eucad/api/rbin/wire"
	secretsmanager "eucad/api/secretsmanager/wire"
)

func buckets(r *page.Request) (found []Resource, _ error) {
	var out struct { // one answer has 10,000
		Names             []string `xml:"Buckets>Bucket>Name"`
		ContinuationToken string
	}
	err := r.S3(page.S3Request{Method: http.MethodGet}, &out)
	for _, name := range out.Names {
		found = append(found, Resource{ID: name, URL: "/buckets/" + url.PathEscape(name), arn: "arn:aws:s3:::" + name})
	}
	return page.OrMore(found, out.ContinuationToken != "", err)
}

func secrets(r *page.Request) ([]Resource, error) {
	return items(r, "secrets", "secretsmanager_secret",
		&secretsmanager.ListSecretsInput{IncludePlannedDeletion: new(true)},
		func(out *secretsmanager.ListSecretsOutput) (found []Resource) {
			for _, s := range out.SecretList {
				found = append(found, Resource{ID: *s.Name, URL: page.URL("/secrets/detail", "name", *s.Name), row: *s.ARN,
					arn: *s.ARN, Texts: append(tagTexts(tagform.From(s.Tags)), query.Val(s.Description))})
			}
			return found
		})
}

func keys(r *page.Request) (found []Resource, err error) {
	all, err := kms.Keys(r)
	for _, k := range all {
		link := k.Link()
		found = append(found, Resource{ID: k.ID, Name: link.Text, URL: link.URL, Texts: k.Aliases, arn: k.ARN})
	}
	return found, err
}

func lifecyclePolicies(r *page.Request) (found []Resource, _ error) {
	out, err := r.Call[dlm.GetLifecyclePoliciesOutput](&dlm.GetLifecyclePoliciesInput{})
	for _, p := range out.Policies {
		id := *p.PolicyId
		found = append(found, Resource{ID: id, Name: query.Val(p.Description), arn: r.ARN("dlm", "policy/"+id),
			URL: page.URL("/lifecycle-policies/detail", "id", id)})
	}
	return found, err
}

func retentionRules(r *page.Request) (found []Resource, _ error) {
	for _, kind := range []string{"EBS_VOLUME", "EBS_SNAPSHOT", "EC2_IMAGE"} {
		all, err := r.All(&rbin.ListRulesInput{ResourceType: &kind},
			func(out *rbin.ListRulesOutput) []rbin.RuleSummary { return out.Rules })
		if err != nil {
			return found, err
		}
		for _, rule := range all {
			found = append(found, Resource{ID: *rule.Identifier, Name: query.Val(rule.Description), arn: *rule.RuleArn,
				URL: recyclebin.RuleLink(*rule.Identifier).URL})
		}
	}
	return found, nil
}
