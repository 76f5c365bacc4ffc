package audit

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"eucad/store/cloud"
)

// An Identity is who has called (CloudTrail User Guide: "CloudTrail userIdentity element").
type Identity struct {
	Type     string          `json:"type"` // a cloud.PrincipalType, WebIdentityUser, Unknown or Operator
	ID       string          `json:"principalId,omitempty"`
	ARN      string          `json:"arn,omitempty"`
	Account  string          `json:"accountId,omitempty"`
	Key      string          `json:"accessKeyId,omitempty"`
	User     string          `json:"userName,omitempty"` // an IAM user, a token's subject, or an operator's login
	Provider string          `json:"identityProvider,omitempty"`
	Session  *SessionContext `json:"sessionContext,omitempty"`
}

// A SessionContext describes temporary credentials.
type SessionContext struct {
	Issuer     *Identity `json:"sessionIssuer,omitempty"` // the role, or the user behind a federated user
	Attributes struct {
		Created time.Time `json:"creationDate"`
		MFA     string    `json:"mfaAuthenticated"`
	} `json:"attributes"`
	SourceIdentity string `json:"sourceIdentity,omitempty"`
}

// identityOf returns the identity of a call with a valid signature.
func identityOf(c cloud.Call) Identity {
	p := c.Principal
	who := Identity{Type: string(cloud.RootUser), Account: c.AccountID, Key: c.AccessKey}
	if who.ARN, who.ID = p.Identity(c.AccountID); p == nil {
		return who
	}
	if who.Type = string(p.Type); p.Type == cloud.IAMUser {
		who.User = p.Name
	}
	if s := p.Session; s != nil {
		who.Session = &SessionContext{Issuer: issuerOf(p), SourceIdentity: s.SourceIdentity}
		who.Session.Attributes.Created, who.Session.Attributes.MFA = s.Issued, strconv.FormatBool(!s.MFA.IsZero())
	}
	return who
}

func issuerOf(p *cloud.Principal) *Identity {
	issuer := &Identity{ID: cmp.Or(p.ID, p.Account), ARN: cmp.Or(p.ARN, cloud.RootARN(p.Account)), Account: p.Account,
		User: p.Name}
	switch {
	case p.Type == cloud.AssumedRole:
		issuer.Type = "Role"
	case p.Type != cloud.FederatedUser:
		return nil
	case p.ID == "":
		issuer.Type = string(cloud.RootUser)
	default:
		issuer.Type = string(cloud.IAMUser)
	}
	return issuer
}

// Principal returns the user or role session within the account, such as "user/ann". It is "" for the root user,
// unless single sign-on has named the person.
func (who *Identity) Principal() string {
	_, name, _ := strings.Cut(who.ARN, "::"+who.Account+":")
	if name == "root" && who.Session != nil && who.Session.SourceIdentity != "" {
		return "root/" + who.Session.SourceIdentity
	}
	if name == "root" {
		return ""
	}
	return name
}
