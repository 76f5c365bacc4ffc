package policy

import (
	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
	"eucad/api/query"
)

func inUse(p *wire.Policy) bool {
	return query.Val(p.AttachmentCount)+query.Val(p.PermissionsBoundaryUsageCount) > 0
}

// deletion returns the steps that delete a policy. One that is in use keeps its versions, and IAM refuses the rest.
func deletion(r *page.Request) (p *wire.Policy, steps []entity.Step, err error) {
	if p, err = get(r); err != nil {
		return nil, nil, err
	}
	if !inUse(p) {
		var all []wire.PolicyVersion
		all, err = versions(r, query.Val(p.Arn))
		for _, id := range unused(all) {
			steps = append(steps, step(p, "Delete the version "+id,
				&wire.DeletePolicyVersionInput{PolicyArn: p.Arn, VersionId: &id}))
		}
	}
	return p, append(steps, step(p, "Delete the policy "+query.Val(p.PolicyName),
		&wire.DeletePolicyInput{PolicyArn: p.Arn})), err
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	policy, steps, err := deletion(r)
	if err != nil {
		return nil, err
	}
	arn := query.Val(policy.Arn)
	c := ui.Confirmation{Verb: "Delete", What: "the policy " + entity.NameOf(arn), Parent: entity.PolicyLink(arn),
		Effect: "Nobody uses this policy, so no permissions change.", Body: []ui.Component{entity.Planned(steps)},
		Permission: "iam:DeletePolicy"}
	if inUse(policy) {
		c.Effect, c.Body, c.Refused = "The policy is in use. Detach it first.", []ui.Component{useSection(r, arn)}, true
	}
	return c.Page(), nil
}

func remove(r *page.Request) (page.Outcome, error) {
	policy, steps, err := deletion(r)
	if err != nil {
		return page.Outcome{}, err
	}
	link := entity.PolicyLink(query.Val(policy.Arn))
	return entity.Run(r, steps, page.Done(parent.URL, "Deleted the policy %s.", link.Text), link.URL)
}
