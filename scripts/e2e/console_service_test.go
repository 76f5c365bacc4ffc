package e2e

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"eucad/scripts/browser"
	"eucad/scripts/tier"
)

// In Chromium and without a shell, a new tenant builds a web service with the form's defaults, releases a version, and
// then one that is broken. The pages name the cause, and the service answers all the while.
func TestConsoleWebService(t *testing.T) {
	tier.Require(t, tier.Guests)
	t.Parallel()
	h := newHost(t, "--console", "127.0.0.1:8780", "--zones", "3")
	h.ok(h.eucad, "image", "import", "--dir", h.dir, "--public", "--name", "tiny", h.tiny)
	b := newTenant(h)
	b.Follow("Create web service")
	b.Fill("Name", "shop")
	b.Inspect("service-1-form")
	b.Follow("Create")
	home := b.Path()
	b.Inspect("service-2-creating")
	address := awaitService(h, b, "Version 1")
	b.Inspect("service-3-serving")

	release := func(old, replacement string) {
		b.Follow("Release new version")
		script := browser.Eval[string](b, `document.querySelector("#field-UserData").value`)
		b.Fill("User data", strings.Replace(script, old, replacement, 1))
		b.Inspect("service-4-release")
		b.Follow("Release")
		b.Await(serviceStatus, "rolling out")
	}
	release("Version 1", "Version 2")
	awaitBadge(h, b, rolloutStatus, "InProgress")
	b.Inspect("service-5-rollout")
	awaitBadge(h, b, rolloutStatus, "Successful")
	awaitService(h, b, "Version 2")

	release("busybox httpd -p $port -h /srv/www >/dev/null 2>&1", "webserver --port $port")
	b.Repeat(`[...document.querySelectorAll(".notice")].some(n => /80 fails: connection refused/.test(n.textContent))`,
		func() {
			if err := answers(h, address, "Version 2"); err != nil {
				t.Errorf("during the broken rollout: %v", err)
			}
		})
	b.Inspect("service-6-broken")
	b.Follow("Read its console output")
	b.Repeat(`document.body.textContent.includes("webserver: not found")`, func() { b.Open(b.Path()) })
	b.Inspect("service-7-cause")
	b.Open(home)
	b.Follow("Roll back")
	awaitBadge(h, b, rolloutStatus, "RollbackSuccessful")
	awaitService(h, b, "Version 2")

	for _, part := range []string{"auto-scaling-groups", "launch-templates"} {
		b.Open(home)
		b.Open(browser.Eval[string](b, `document.querySelector("main dd a[href^='/`+part+`']").getAttribute("href")`))
		b.Inspect("service-8-" + part)
		b.Follow("Edit")
		b.Inspect("service-9-edit-" + part)
	}
	deleteService(h, b, home)
}

// The form's default user data also serves on a distribution's cloud image.
func TestConsoleWebServiceOnDebian(t *testing.T) {
	tier.Require(t, tier.Install)
	h, image := newDebianHost(t, "--console", "127.0.0.1:8780")
	h.api()("Action=DisableImageBlockPublicAccess") // Debian's AWS CLI lacks it
	h.ec2("modify-image-attribute", "--image-id", image, "--launch-permission", "Add=[{Group=all}]")
	b := newTenant(h)
	b.Follow("Create web service")
	b.Fill("Name", "shop")
	b.Fill("Minimum instances", "1")
	b.Follow("Create")
	awaitService(h, b, "Version 1")
	deleteService(h, b, b.Path())
}

const (
	serviceStatus = "main > .heading .badge"
	rolloutStatus = "[aria-label='Latest rollout'] .badge"
)

// awaitBadge waits longer than the browser would, because several guests boot meanwhile.
func awaitBadge(h *host, b *browser.Browser, selector, want string) {
	h.t.Helper()
	h.eventually("the page says "+want, func() error {
		if browser.Eval[bool](b, `document.querySelector("`+selector+`")?.textContent === "`+want+`"`) {
			return nil
		}
		return errors.New(browser.Eval[string](b, `document.querySelector("main").innerText`))
	})
}

// newTenant returns a browser on the list of a new account's web services.
func newTenant(h *host) *browser.Browser {
	h.ok(h.eucad, "account", "create", "--dir", h.dir, "alice")
	b := openLink(h.t, &h.machine, h.ok(h.eucad, "console", "--dir", h.dir, "--account", "alice"))
	b.Open("/web-services")
	return b
}

// awaitService waits until the page says that the service serves, checks that it does, and returns its URL.
func awaitService(h *host, b *browser.Browser, version string) string {
	h.t.Helper()
	awaitBadge(h, b, serviceStatus, "serving")
	address := browser.Eval[string](b, `document.querySelector("main dd li a[href^='http://']").href`)
	if err := answers(h, address, version); err != nil {
		h.t.Fatal(err)
	}
	return address
}

// answers checks that several requests all get an answer from one version.
func answers(h *host, address, version string) error {
	const requests = 6
	out, err := h.try("curl", "-fsS", "--noproxy", "*", "-m", "30", fmt.Sprintf("%s?[1-%d]", address, requests))
	if err != nil || strings.Count(out, version+" on ip-") != requests {
		return fmt.Errorf("%s answers %q, want %s: %v", address, out, version, err)
	}
	return nil
}

func deleteService(h *host, b *browser.Browser, home string) {
	b.Open(home)
	b.Follow("Delete")
	b.Follow("Delete")
	b.Await(serviceStatus, "DELETE_COMPLETE")
	h.clean()
}
