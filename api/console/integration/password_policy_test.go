package integration

import (
	"testing"

	"eucad/api/console/consoletest"
)

func TestReadOnlyUserChangesPassword(t *testing.T) {
	// Not parallel: under the race detector, other tests would time out waiting for its password hashes.
	s := consoletest.New(t)
	const mustChange, mayChange = "Require a new password at the next login", "Let the user change the password"
	admin, b := s.Login(s.Root), s.Browser()
	user := admin.Get("/users/~create").Fill("Name", "ann").Fill("Console password", password).Check(mustChange, true).
		Press("Create").Has("Must be changed Yes")
	change(logIn(b, "first", "ann", password), password, newPassword).Lacks("Choose a new password")
	change(b.Get("/users/ann").Click("Change password"), newPassword, password).Has("Changed your password.", "user/ann")

	s.Root.Query("iam:DetachUserPolicy", "UserName", "ann", "PolicyArn",
		"arn:aws:iam::aws:policy/IAMUserChangePassword").OK()
	user.Click("Set password").Fill("New password", password).Check(mustChange, true).Check(mayChange, false).
		Press("Set password").Has("Must be changed Yes")
	stuck := change(logIn(s.Browser(), "first", "ann", password), password, newPassword).
		Has("not allowed to change your password", "IAMUserChangePassword")
	policy := admin.Get("/users").Click("Password policy").Has("no policy of its own").Click("Edit").
		Fill("Minimum length", "3").Press("Save").Refused("Minimum length", "6").Fill("Minimum length", "9").
		Check("Let all users change their own password", true).Press("Save").Has("Minimum length 9", "own password Yes")
	change(stuck, password, newPassword).Lacks("Choose a new password")
	policy.Click("Delete").Press("Delete").Has("no policy of its own")

	s.Root.Query("iam:UpdateLoginProfile", "UserName", "ann", "PasswordResetRequired", "true").OK()
	user.Click("Set password").Fill("New password", password).Press("Set password").
		Has("Must be changed No", "IAMUserChangePassword")
}
