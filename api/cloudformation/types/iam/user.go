package iam

import (
	"context"
	"strings"

	"eucad/api/cloudformation/resource"
)

func userType() *resource.Type {
	groups := &resource.Parts{Name: "group", Wanted: resource.Keys("Groups", ""),
		Put: func(ctx context.Context, s *resource.Step, name string, _ any) error {
			return s.Do(ctx, "iam:AddUserToGroup", membership(name, s.ID))
		},
		Remove: func(ctx context.Context, s *resource.Step, name string) error {
			return s.Do(ctx, "iam:RemoveUserFromGroup", membership(name, s.ID))
		},
	}
	t := user.newType(64, setPath("User"), user.setBoundary(), resource.Operation{Coded: "Groups", Do: groups.Sync},
		resource.Operation{Coded: "LoginProfile LoginProfile.Password LoginProfile.PasswordResetRequired", Do: setLogin})
	t.Create.Coded, t.Create.Prepare = "PermissionsBoundary", addBoundary
	t.Tags, t.Actual = tagging("User", "UserName"), actualUser
	t.Delete.Do = func(ctx context.Context, s *resource.Step) error {
		if err := groups.Clear(ctx, s); err != nil {
			return err
		}
		if err := deleteLogin(ctx, s); err != nil {
			return err
		}
		return user.delete(ctx, s)
	}
	return t
}

func membership(group, user string) resource.Values {
	return resource.Values{"GroupName": group, "UserName": user}
}

// hasLogin is a private attribute, which is true if the stack has set the user's password.
const hasLogin = "has login"

func setLogin(ctx context.Context, s *resource.Step) error {
	if s.New["LoginProfile"] == nil {
		return deleteLogin(ctx, s)
	}
	in := resource.Values{"UserName": s.ID, "Password": s.New.Get("LoginProfile.Password"),
		"PasswordResetRequired": s.New.Bool("LoginProfile.PasswordResetRequired")}
	err := s.Do(ctx, "iam:CreateLoginProfile", in)
	if err != nil && resource.Ignore(err, "EntityAlreadyExists") == nil {
		err = updateLogin(ctx, s, in)
	}
	if err == nil {
		s.Attributes[hasLogin] = true
	}
	return err
}

func updateLogin(ctx context.Context, s *resource.Step, in resource.Values) error {
	if !s.Changed("LoginProfile.Password") { // the user may have chosen another one
		delete(in, "Password")
	}
	repeated, err := s.Attempt(ctx) // IAM's calls with passwords open their own transactions
	if err == nil {
		err = s.Do(ctx, "iam:UpdateLoginProfile", in)
	}
	if err == nil || !s.Rollback && !repeated || !strings.Contains(err.Error(), "must differ from the last") {
		return err
	}
	// The password policy forbids a recent password, which a rollback needs, and which an earlier run may have set.
	if err := s.Do(ctx, "iam:DeleteLoginProfile", resource.Values{"UserName": s.ID}); err != nil {
		return err
	}
	return s.Do(ctx, "iam:CreateLoginProfile", in)
}

func deleteLogin(ctx context.Context, s *resource.Step) error {
	if !s.Attributes.Bool(hasLogin) {
		return nil
	}
	err := resource.Ignore(s.Do(ctx, "iam:DeleteLoginProfile", resource.Values{"UserName": s.ID}), "NotFound")
	s.Attributes[hasLogin] = err != nil
	return err
}

// actualUser leaves out undeclared groups, which a UserToGroupAddition may have added. A password cannot be read, and
// signing in clears PasswordResetRequired, so only a deleted login profile counts as drift.
func actualUser(ctx context.Context, s *resource.Step, item resource.Values) error {
	groups := []any{}
	for _, name := range s.New.Strings("Groups") {
		switch member, err := isMember(ctx, s, name, s.ID); {
		case err != nil:
			return err
		case member:
			groups = append(groups, name)
		}
	}
	if item["Groups"] = groups; s.New["LoginProfile"] != nil {
		if _, err := s.Read(ctx, "iam:GetLoginProfile", resource.Values{"UserName": s.ID}); resource.NotFound(err) {
			item["LoginProfile"] = nil
		} else if err != nil {
			return err
		}
	}
	return user.actual(ctx, s, item)
}

func isMember(ctx context.Context, s *resource.Step, group, user string) (bool, error) {
	out, err := s.Read(ctx, "iam:ListGroupsForUser", resource.Values{"UserName": user})
	return has(out.Maps("Groups"), "GroupName", group), resource.Ignore(err, "NotFound")
}

// additionType has the keys GROUP/USER. A user who was in the group before stays in it.
func additionType() *resource.Type {
	input := func(key string) resource.Values {
		group, user, _ := strings.Cut(key, "/")
		return membership(group, user)
	}
	members := &resource.Parts{Name: "member", Shared: true,
		Wanted: func(s *resource.Step) resource.Values {
			wanted := resource.Values{}
			for _, name := range s.New.Strings("Users") {
				wanted[s.New.String("GroupName")+"/"+name] = nil
			}
			return wanted
		},
		Get: func(ctx context.Context, s *resource.Step, key string) (any, error) {
			group, user, _ := strings.Cut(key, "/")
			if member, err := isMember(ctx, s, group, user); !member {
				return nil, err
			}
			return true, nil
		},
		Put: func(ctx context.Context, s *resource.Step, key string, _ any) error {
			return s.Do(ctx, "iam:AddUserToGroup", input(key))
		},
		Remove: func(ctx context.Context, s *resource.Step, key string) error {
			return s.Do(ctx, "iam:RemoveUserFromGroup", input(key))
		},
	}
	return &resource.Type{
		Create: resource.Operation{Do: func(_ context.Context, s *resource.Step) error {
			s.ID = resource.GenerateName(s, 64)
			return nil
		}},
		Setters:    []resource.Operation{{Coded: "GroupName Users", Do: members.Sync}},
		Delete:     resource.Operation{Do: members.Clear},
		Attributes: map[string]string{"Id": "ID"},
		Get: func(ctx context.Context, s *resource.Step) (resource.Values, error) {
			users := []any{}
			for _, name := range s.New.Strings("Users") {
				switch member, err := isMember(ctx, s, s.New.String("GroupName"), name); {
				case err != nil:
					return nil, err
				case member:
					users = append(users, name)
				}
			}
			return resource.Values{"Users": users}, nil
		},
	}
}
