package policydoc

import (
	"slices"
	"strings"

	"eucad/api/policy"
)

// tenantKeys returns the condition keys that tell apart the customers of an OIDC provider whose URL they all share.
// https://docs.aws.amazon.com/IAM/latest/UserGuide/id_roles_providers_oidc_secure-by-default.html
func tenantKeys(provider string) []string {
	switch strings.TrimSuffix(strings.ToLower(provider), "/") {
	case "token.actions.githubusercontent.com":
		return []string{provider + ":sub", provider + ":job_workflow_ref"}
	case "agent.buildkite.com", "app.terraform.io", "gitlab.com", "oidc-configuration.audit-log.githubusercontent.com",
		"oidc.codefresh.io", "proidc.upbound.io", "scalr.io", "studio.datachain.ai/api", "tokens.cloud.shisho.dev",
		"vstoken.actions.githubusercontent.com",
		"oidc.op1.openshiftapps.com/2c51blsaqa9gkjt0o9rt11mle8mmropu", // the rest are IBM Turbonomic's
		"oidc.op1.openshiftapps.com/2f785sojlpb85i7402pk3qogugim5nfb",
		"rh-oidc.s3.us-east-1.amazonaws.com/22ejnvnnturfmt6km08idd0nt4hekbn7",
		"rh-oidc.s3.us-east-1.amazonaws.com/23e3sd27sju1hoou6ohfs68vbno607tr",
		"rh-oidc.s3.us-east-1.amazonaws.com/23ne21h005qjl3n33d8dui5dlrmv2tmg",
		"rh-oidc.s3.us-east-1.amazonaws.com/24jrf12m5dj7ljlfb4ta2frhrcoadm26":
		return []string{provider + ":sub"}
	case "api.pulumi.com/oidc", "cognito-identity.amazonaws.com", "oidc.vercel.com", "sandboxes.cloud":
		return []string{provider + ":aud"}
	case "sts.windows.net/33e01921-4d64-4f8c-a055-5bdaffd5e33d": // Microsoft Sentinel
		return []string{"sts:RoleSessionName"}
	}
	return nil
}

// checkSharedProviders refuses a statement of a trust policy that admits every customer of a shared provider.
func checkSharedProviders(s *policy.Statement) error {
	const assume = "sts:AssumeRoleWithWebIdentity"
	if s.Effect != "Allow" || s.Action != nil && !s.Action.MatchAction(assume) || s.NotAction.MatchAction(assume) {
		return nil
	}
	for _, principal := range s.Principal.Federated {
		keys := tenantKeys(principal[strings.IndexByte(principal, '/')+1:])
		if keys != nil && !slices.ContainsFunc(s.Conditions, func(c policy.Condition) bool { return narrows(&c, keys) }) {
			return s.Errorf("Trust policy with trusted principal %s must evaluate, using StringEquals, StringLike or "+
				"StringEqualsIgnoreCase, %s which is not scoped to all", principal, strings.Join(keys, " or "))
		}
	}
	return nil
}

// narrows reports whether a condition compares one of the keys with values that are more than wildcards.
func narrows(c *policy.Condition, keys []string) bool {
	operator := c.Operator[strings.IndexByte(c.Operator, ':')+1:]
	return slices.Contains([]string{"StringEquals", "StringLike", "StringEqualsIgnoreCase"}, operator) &&
		slices.ContainsFunc(keys, func(key string) bool { return strings.EqualFold(key, c.Key) }) &&
		!slices.ContainsFunc(c.Values, func(v string) bool { return strings.Trim(v, "*?") == "" })
}
