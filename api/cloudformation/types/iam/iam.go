// Package iam has the resource types AWS::IAM::*.
package iam

import "eucad/api/cloudformation/resource"

// Types returns IAM's types.
func Types() resource.Table {
	return resource.Table{
		"AWS::IAM::AccessKey":           accessKeyType(),
		"AWS::IAM::Group":               groupType(),
		"AWS::IAM::GroupPolicy":         group.policyType(),
		"AWS::IAM::InstanceProfile":     instanceProfileType(),
		"AWS::IAM::ManagedPolicy":       managedPolicyType(),
		"AWS::IAM::OIDCProvider":        providerType(),
		"AWS::IAM::Policy":              policyType(),
		"AWS::IAM::Role":                roleType(),
		"AWS::IAM::RolePolicy":          role.policyType(),
		"AWS::IAM::ServerCertificate":   certificateType(),
		"AWS::IAM::ServiceLinkedRole":   linkedRoleType(),
		"AWS::IAM::User":                userType(),
		"AWS::IAM::UserPolicy":          user.policyType(),
		"AWS::IAM::UserToGroupAddition": additionType(),
		"AWS::IAM::VirtualMFADevice":    deviceType(),
	}
}

// tagging returns the Tagging of a kind of resource, such as Role, whose physical ID goes into member.
func tagging(kind, member string) *resource.Tagging {
	return resource.TagCalls{Add: "iam:Tag" + kind, Remove: "iam:Untag" + kind, Member: member, NoSystem: true}.Tagging()
}

// setPath returns the setter of the property Path, for a kind of resource that can be moved.
func setPath(kind string) resource.Operation {
	return resource.Operation{Action: "iam:Update" + kind, ID: kind + "Name", Properties: "Path",
		Members: map[string]string{"Path": "NewPath"}, Defaults: resource.Values{"Path": "/"}}
}

// maxItems is the largest page, which exceeds IAM's quotas on what one user, group or role can have.
const maxItems = 1000
