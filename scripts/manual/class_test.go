package main

import (
	"fmt"
	"strings"
	"testing"

	"eucad/scripts/manual/doctest"
)

// A reader's shell continues after an error, and a real list has names that are invalid or taken.
func TestClassWithBadNames(t *testing.T) {
	t.Parallel()
	prelude := preludeOfHowTos(t)
	script := fmt.Sprintf("PATH=%q:$PATH\n%s%s\n", doctest.StartAWS(t), doctest.AWSFunction, prelude) + `
		{ start_cloud; eucad account create staff; } >&2
		export AWS_DEFAULT_OUTPUT=text
		set +Eeu +o pipefail; trap - ERR
		{
		`
	for _, section := range []string{"Create the accounts", "Limit what each student can use",
		"Hand out logins and keys"} {
		script += doctest.Script(t, root+"docs/start/class.md", section)
	}
	script = strings.Replace(script, "student1 student2 >", "student1 Cy.Lee staff 'a b' admin >", 1) + `
		} >&2
		echo class/*.env class/*.login
		for account in admin staff student1; do
			eval "$(eucad credentials --account $account --env)"
			echo $account $(aws iam list-users --query 'Users[].UserName')
		done
		eucad account policy show staff | grep -c t2.nano || true
		`
	const want = "class/student1.env class/student1.login\nadmin\nstaff\nstudent1 student1\n0\n"
	if got := run(t, binary(t), script); got != want {
		t.Errorf("got the files and users:\n%swant:\n%s", got, want)
	}
}
