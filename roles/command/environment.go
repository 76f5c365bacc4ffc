package command

import (
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"eucad/api/admin"
	"eucad/api/catalog"
)

// staleVariables may be left over from work with AWS, and would spoil the signature or disable the endpoints.
const staleVariables = "AWS_SESSION_TOKEN AWS_SECURITY_TOKEN AWS_CREDENTIAL_EXPIRATION " +
	"AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"

// cdkPathStyle makes the CDK upload assets without a host name for the bucket, which would need wildcard DNS.
const cdkPathStyle = "CDK_S3_FORCE_PATH_STYLE=1"

// basicVariables returns the least that configures AWS's tools, as NAME=VALUE. boto3 reads only AWS_DEFAULT_REGION, and
// the SDK for JavaScript only AWS_REGION.
func basicVariables(cr admin.Credentials) []string {
	return []string{"AWS_ACCESS_KEY_ID=" + cr.AccessKeyID, "AWS_SECRET_ACCESS_KEY=" + cr.SecretAccessKey,
		"AWS_REGION=" + cr.Region, "AWS_DEFAULT_REGION=" + cr.Region, "AWS_ENDPOINT_URL=" + cr.Endpoint}
}

// clientVariables returns all variables that configure AWS's tools. Ansible reads AWS_URL, with any version of boto3.
func clientVariables(cr admin.Credentials) []string {
	all := append(basicVariables(cr), "AWS_URL="+cr.Endpoint)
	for _, api := range catalog.All { // to override whatever the user had set for a service
		all = append(all, "AWS_ENDPOINT_URL_"+strings.ToUpper(api.SDKID)+"="+cr.Endpoint)
	}
	all = append(all, "AWS_ENDPOINT_URL_S3_CONTROL="+s3ControlEndpoint(cr.Endpoint), cdkPathStyle)
	if cr.CABundle != "" {
		all = append(all, "AWS_CA_BUNDLE="+cr.CABundle)
	}
	return all
}

// shellText returns shell commands that configure AWS's tools.
func shellText(cr admin.Credentials) string { return exports(staleVariables, clientVariables(cr)) }

// exports returns shell commands that unset and set variables.
func exports(unset string, set []string) string {
	var b strings.Builder
	b.WriteString("unset " + unset + ";\n")
	for _, v := range set {
		name, value, _ := strings.Cut(v, "=")
		b.WriteString("export " + name + "=" + shellescape.Quote(value) + "\n")
	}
	return b.String()
}

// environment applies to env what exports would.
func environment(env []string, unset string, set []string) []string {
	return append(slices.DeleteFunc(env, func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return slices.Contains(strings.Fields(unset), name)
	}), set...)
}
