package browser

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestReadmePictures is run by scripts/screenshots.
func TestReadmePictures(t *testing.T) {
	dir := os.Getenv("EUCAD_README_PICTURES")
	if dir == "" {
		t.Skip("only scripts/screenshots makes the pictures of the README and the manual")
	}
	s := newSite(t)
	s.Must(os.MkdirAll(dir, 0o755))
	save := func(name string, l look) {
		s.show(l)
		s.Must(os.WriteFile(filepath.Join(dir, name), run(s.Browser, "save "+name, chromedp.CaptureScreenshot()), 0o644))
	}
	var last string
	for _, i := range [][2]string{{"database", "r5.xlarge"}, {"web-1", "t3.medium"}, {"web-2", "t3.medium"},
		{"cache", "m5.large"}, {"ci-runner-1", "c5.2xlarge"}, {"ci-runner-2", "c5.xlarge"}, {"monitoring", "t3.large"},
		{"mail", "t3.small"}, {"bastion", "t3.nano"}, {"staging", "t3.micro"}} {
		last = s.launch(s.Root, i[0], i[1])
	}
	s.Root.Query("ec2:StopInstances", "InstanceId.1", last).OK()
	s.await(s.Root, "<name>stopped<", "ec2:DescribeInstances", "InstanceId.1", last)
	s.login(s.Root.Account)
	save("instances.png", desktop)
	s.login("")
	s.Open("/operator")
	Eval[string](s.Browser, `(main => main.innerHTML = main.innerHTML.replaceAll(/\/[^ <]*TestReadmePictures\d+\/\d+/g,
		"/var/lib/eucad"))(document.querySelector("main"))`) // in place of the test's temporary directory
	save("operator.png", dark)

	s.login(s.Root.Account)
	s.createService("shop", "#!/bin/sh")
	save("web-service.png", desktop)
	s.Open(Eval[string](s.Browser, `document.querySelector("main dd a[href^='/load-balancers']").getAttribute("href")`))
	save("balancer.png", desktop)
}
