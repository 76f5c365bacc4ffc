package gate

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"eucad/api/authz"
	"eucad/api/imds"
	"eucad/api/policy"
	"eucad/api/query"
	"eucad/api/sigv4"
	"eucad/net/guard"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// stackGuestRole names an instance that has authenticated with its identity document, as AWS names its instance
// identity role. No role in IAM can have this name.
const stackGuestRole = "aws:ec2-instance"

// stackGuestActions are all that such an instance may call. Its document is a bearer token, which its owner may also
// have shown to a third party.
var stackGuestActions = []string{"cloudformation:DescribeStackResource", "cloudformation:SignalResource"}

// look refuses a request for what its head shows; see service.Handler.
func (c *Gate) look(r *http.Request) (named bool, err error) {
	if sigv4.HasDocument(r) {
		return false, nil
	}
	named, err = c.Verifier.Look(r)
	c.signatures.tell(r, nil, err)
	return named, err
}

// verify tells who has sent a request; see service.Handler. cfn-init and cfn-signal send a document, not a signature.
func (c *Gate) verify(r *http.Request, body []byte) (who sigv4.Identity, err error) {
	if !sigv4.HasDocument(r) {
		return c.signatures.Verify(r, body)
	}
	document, signature, err := sigv4.Document(r)
	if err != nil {
		c.signatures.tell(r, nil, err)
		return who, err
	}
	p, err := c.principal(r.Context(), document, signature)
	if cloud.FaultCode(err) != "" {
		c.signatures.say(caller(r), "", err.Error(), time.Now())
	}
	if err != nil {
		return who, err
	}
	guard.Trust(r.Context())
	return sigv4.Identity{AccountID: p.Account, Principal: p}, nil
}

// principal returns the instance of a document. It avoids InvalidClientTokenId, which cfn-init retries forever.
func (c *Gate) principal(ctx context.Context, document, signature []byte) (p *cloud.Principal, err error) {
	signer, err := c.guests.IdentitySigner(ctx)
	if err != nil {
		return nil, err
	}
	id := signer.Verify(document, signature)
	if id == "" {
		return nil, cloud.Faultf(cloud.AccessDenied, "The instance identity document was not signed by this cloud.")
	}
	err = c.db.Read(ctx, func(rx store.Rx) error {
		i, ok, err := ec2.Instances.Find(ctx, rx, id)
		if err != nil {
			return err
		}
		live := ok && (i.State == cloud.Pending || i.State == cloud.Running)
		if !live || !imds.IsCurrent(document, plan.IdentityMetadata(c.site, i)) {
			return cloud.Faultf(cloud.AccessDenied, "The instance %s is not running, or has a newer identity document.", id)
		}
		// IAM has no entity with this ID, so code that loads the principal from there fails instead of finding the root user.
		p = &cloud.Principal{Type: cloud.AssumedRole, Account: i.AccountID, ID: i.AccountID + ":" + stackGuestRole,
			ARN: "arn:aws:iam::" + i.AccountID + ":role/" + stackGuestRole, Name: stackGuestRole,
			Session: &cloud.Session{Name: id, Issued: i.Launched}}
		return nil
	})
	return p, err
}

func isStackGuest(p *cloud.Principal) bool {
	return p != nil && p.Type == cloud.AssumedRole && p.Name == stackGuestRole
}

// identifyStackGuest returns the policies of an instance: its actions on its own stack, within the account's policy.
func (c *Gate) identifyStackGuest(ctx context.Context, req *query.Request) (*authz.Identity, error) {
	p := req.Principal
	arn, userID := p.Identity(p.Account)
	// A policy would not do for this, because some actions need no permission, and a resource's policy may allow anyone.
	if action := req.Service + ":" + req.Action; !slices.Contains(stackGuestActions, action) {
		return nil, cloud.Faultf(cloud.AccessDenied, "User: %s is not authorized to perform: %s because an instance "+
			"identity document permits only DescribeStackResource and SignalResource", arn, cloud.Clip(action))
	}
	root, err := c.Directory.Identity(ctx, p.Account, p.Account, nil)
	if err != nil {
		return nil, err
	}
	own, err := c.ownStackPolicy(ctx, p.Account, p.Session.Name)
	if err != nil {
		return nil, err
	}
	id := &authz.Identity{Account: p.Account, Principal: p, Names: policy.Identity{ARN: p.ARN, ID: p.ID, SessionARN: arn},
		SessionEpoch: root.SessionEpoch, Limit: root.Limit, Policies: []authz.Source{{Name: stackGuestRole, Policy: own}}}
	id.Keys.Add("aws:PrincipalArn", p.ARN)
	id.Keys.Add("aws:PrincipalAccount", p.Account)
	id.Keys.Add("aws:PrincipalType", string(p.Type))
	id.Keys.Add("aws:PrincipalIsAWSService", "false")
	id.Keys.Add("aws:userid", userID)
	return id, nil
}

// ownStackPolicy allows the stack in an instance's tag. Tenants cannot set tags that begin with aws:.
func (c *Gate) ownStackPolicy(ctx context.Context, account, instance string) (*policy.Policy, error) {
	var tags []cloud.Tag
	err := c.db.Read(ctx, func(rx store.Rx) (err error) {
		tags, err = rx.Tags(ctx, account, "", instance)
		return err
	})
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(tags, func(t cloud.Tag) bool { return t.Key == "aws:cloudformation:stack-id" })
	if i < 0 {
		return nil, cloud.Faultf(cloud.AccessDenied, "The instance %s does not belong to a stack. Use the credentials of "+
			"a role.", instance)
	}
	return policy.Load(fmt.Sprintf(`{"Statement": {"Effect": "Allow", "Action": "cloudformation:*", "Resource": %q}}`,
		tags[i].Value))
}
