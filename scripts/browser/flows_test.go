package browser

import (
	"path"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
)

// terminal has the serial console's text, as a screen reader gets it.
const terminal = ".xterm-accessibility-tree"

// A new user launches an instance, types in its console, attaches a volume, takes a snapshot and terminates it.
func TestFirstInstance(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.login(s.Root.Account)
	s.Follow("Launch instance")
	s.Fill("Serial console password", "open sesame")
	s.Fill("Name", "it's mine")
	s.Await("pre", "s mine") // the command follows the form
	s.Toggle("Allow SSH from my address")
	s.Until(`document.querySelector(".caution").getBoundingClientRect().bottom < innerHeight`)
	s.Until(`document.querySelector("[type=password]").value === "open sesame"`)
	s.Fill("Number of instances", "0")
	s.Follow("Launch")
	s.Expect("status 422")
	s.Until(`(e => e.labels?.[0].textContent === "Number of instances" && e.ariaInvalid)(document.activeElement)`)
	s.Inspect("refused")
	s.Fill("Number of instances", "1")
	s.Follow("Launch")
	s.Follow("Continue")
	s.Await(".heading", "running")
	id := path.Base(s.Path())
	s.Root.Query("ec2:DescribeInstances", "InstanceId.1", id).OK("s mine<")

	s.Follow("Serial console")
	s.Follow("Turn on and connect")
	s.Await("#stream-status", "Connected")
	s.Type("echo <hostile> one\r")
	s.Until(`/^<hostile> one/m.test([...document.querySelector("` + terminal + `").children].map(
		row => row.textContent.replaceAll("\u00a0", " ")).join("\n")) && !document.querySelector("hostile")`)

	s.Follow("Overview")
	s.Follow("Attach volume")
	s.Follow("Attach")
	volume := path.Base(s.Path())
	s.Await(`[aria-label="Attachments"] td`, "attached")
	s.Root.Query("ec2:DescribeVolumes", "VolumeId.1", volume).OK(id)
	s.Follow("Take snapshot")
	s.Follow("Take snapshot")
	s.Await(".heading", "completed")
	s.Root.Query("ec2:DescribeSnapshots", "SnapshotId.1", path.Base(s.Path())).OK(volume)

	s.Open("/instances/" + id)
	s.Follow("Terminate")
	s.Has(volume)
	s.Follow("Terminate")
	s.Await("main .badge", "terminated")
}

// The list shows changes by itself, and keeps the search, the selection and the focus meanwhile.
func TestListUpdatesItself(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	web, other := s.launch(s.Root, "web-1", "t3.nano"), s.launch(s.Root, consoletest.Hostile, "t3.nano")
	s.login(s.Root.Account)
	s.Fill("Search", "web")
	s.Await(".pager", "1–1 of 1")
	s.Toggle("Select " + web)
	s.launch(s.Root, "web-2", "t3.nano")
	s.Await(".pager", "1–2 of 2")
	if got := s.Path(); !strings.Contains(got, "q=web") {
		t.Errorf("the URL %s lacks the search", got)
	}
	if got := Eval[string](s.Browser, `document.querySelector("td :checked:focus")?.value ?? ""`); got != web {
		t.Errorf("the selected and focused row is %q, want %s", got, web)
	}
	s.Follow("Stop")
	s.Follow("Stop")
	s.Await("main .badge", "stopped")
	s.Root.Query("ec2:DescribeInstances", "InstanceId.1", web).OK("<name>stopped<")
	s.Root.Query("ec2:DescribeInstances", "InstanceId.1", other).OK("<name>running<")

	s.Open("/instances")
	s.Choose("State", "stopped")
	s.Await(".pager", "1–1 of 1")
	s.Open(s.Path()) // as a bookmark
	s.Has("web-1", "1–1 of 1")
}

// Neither a double click nor the Back button acts on more than the user meant.
func TestDoubleClickAndBack(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	first := s.launch(s.Root, "first", "t3.nano")
	s.login(s.Root.Account)
	s.Toggle("Select " + first)
	s.Follow("Terminate")
	second := s.launch(s.Root, "second", "t3.nano")
	Eval[bool](s.Browser, "history.back(), true")
	s.Await("table", second)
	s.Until(`document.readyState === "complete"`)
	if Eval[bool](s.Browser, `document.getElementById("select-`+second+`").checked`) {
		t.Error("the selection has moved to another row")
	}

	s.Open("/key-pairs/create")
	s.Fill("Name", "mine")
	if !Eval[bool](s.Browser, `(form => {
		const submit = () => form.dispatchEvent(new SubmitEvent("submit", {bubbles: true, cancelable: true}));
		return submit() && !submit();
	})(document.getElementById("form"))`) {
		t.Error("a form can be submitted twice")
	}
}

// A user who is created with read-only rights can look and cannot change, and is logged out when deleted.
func TestReadOnlyUser(t *testing.T) {
	t.Parallel()
	const password = "Correct horse 1!"
	s := newSite(t)
	id := s.launch(s.Root, "web", "t3.nano")
	s.login(s.Root.Account)
	s.Follow("Users")
	s.Follow("Create user")
	s.Fill("Name", "ann")
	s.Fill("Console password", password)
	s.Toggle("Read-only")
	s.Follow("Create")
	s.Follow("Log out")

	s.Fill("Account", "first")
	s.Fill("User name", "ann")
	s.Fill("Password", password)
	s.Follow("Log in")
	s.Follow("Instances")
	s.Has("ann @ first", id, "Not allowed: you need the permission ec2:RunInstances")
	for _, link := range Eval[[]string](s.Browser, `[...document.querySelectorAll("#menu a")].map(a => a.href)`) {
		s.Open(link)
		if Eval[bool](s.Browser, // a filter's button changes nothing
			`!!document.querySelector("main :is(.notice.bad, .notice.warning, .primary:not(.filter *))")`) {
			t.Errorf("%s shows an error, or offers a change", link)
		}
	}
	s.Open("/instances/" + id)
	s.Inspect("read-only")
	status := Eval[int](s.Browser, `fetch("/instances/terminate?id=`+id+`", {method: "POST"}).then(r => r.status)`)
	if status != 422 {
		t.Errorf("terminating: status %d, want 422", status)
	}
	s.Expect("status 422")
	s.Root.Query("ec2:DescribeInstances", "InstanceId.1", id).OK("<name>running<")

	s.Root.Query("iam:DeleteLoginProfile", "UserName", "ann").OK()
	s.Until(`location.pathname === "/login"`)
}
