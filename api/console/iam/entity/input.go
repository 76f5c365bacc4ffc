package entity

import (
	"reflect"
	"strings"

	"eucad/api/iam/wire"
)

// IAM has an action for each kind of entity. These methods return the input of the right one.

func (k Kind) choose(user, group, role any) any {
	switch k {
	case User:
		return user
	case Group:
		return group
	}
	return role
}

func (e Ref) attachInput(arn string) any {
	return e.Kind.choose(&wire.AttachUserPolicyInput{UserName: &e.Name, PolicyArn: &arn},
		&wire.AttachGroupPolicyInput{GroupName: &e.Name, PolicyArn: &arn},
		&wire.AttachRolePolicyInput{RoleName: &e.Name, PolicyArn: &arn})
}

func (e Ref) detachInput(arn string) any {
	return e.Kind.choose(&wire.DetachUserPolicyInput{UserName: &e.Name, PolicyArn: &arn},
		&wire.DetachGroupPolicyInput{GroupName: &e.Name, PolicyArn: &arn},
		&wire.DetachRolePolicyInput{RoleName: &e.Name, PolicyArn: &arn})
}

func (e Ref) putInlineInput(name, document string) any {
	return e.Kind.choose(&wire.PutUserPolicyInput{UserName: &e.Name, PolicyName: &name, PolicyDocument: &document},
		&wire.PutGroupPolicyInput{GroupName: &e.Name, PolicyName: &name, PolicyDocument: &document},
		&wire.PutRolePolicyInput{RoleName: &e.Name, PolicyName: &name, PolicyDocument: &document})
}

func (e Ref) deleteInlineInput(name string) any {
	return e.Kind.choose(&wire.DeleteUserPolicyInput{UserName: &e.Name, PolicyName: &name},
		&wire.DeleteGroupPolicyInput{GroupName: &e.Name, PolicyName: &name},
		&wire.DeleteRolePolicyInput{RoleName: &e.Name, PolicyName: &name})
}

func (e Ref) deleteInput() any {
	return e.Kind.choose(&wire.DeleteUserInput{UserName: &e.Name}, &wire.DeleteGroupInput{GroupName: &e.Name},
		&wire.DeleteRoleInput{RoleName: &e.Name})
}

// actionOf returns the IAM action that takes in.
func actionOf(in any) string {
	return "iam:" + strings.TrimSuffix(reflect.TypeOf(in).Elem().Name(), "Input")
}
