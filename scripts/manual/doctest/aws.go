package doctest

import (
	_ "embed"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// AWSFunction is shell code to run before a page's commands. The manual assumes an AWS CLI that reads
// AWS_ENDPOINT_URL, which Debian 12's ignores. The function fails without that variable, so no test can reach AWS.
const AWSFunction = `aws() { command aws --endpoint-url "${AWS_ENDPOINT_URL:?}" "$@"; }` + "\n"

//go:embed aws.py
var forkServer []byte

// StartAWS imports the AWS CLI once, and returns a directory for the PATH with a command aws that uses it. It
// needs root.
func StartAWS(t testing.TB) string {
	t.Helper()
	const python = "/usr/bin/python3" // the one for Debian's packages
	if exec.Command(python, "-c", "import awscli").Run() != nil {
		tier.Missing(t, "%s lacks the AWS CLI: install awscli", python)
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	script := dir + "/aws.py"
	must(os.WriteFile(script, forkServer, 0o644))
	listener, err := net.ListenUnix("unixpacket", &net.UnixAddr{Name: dir + "/socket"})
	must(err)
	listener.SetUnlinkOnClose(false)
	defer listener.Close()
	socket, err := listener.File()
	must(err)
	defer socket.Close()

	server := exec.CommandContext(t.Context(), "unshare", "--net", "--pid", "--fork", "--kill-child",
		python, script, "serve")
	server.Env, server.ExtraFiles, server.Stderr = []string{"HOME=" + dir}, []*os.File{socket}, t.Output()
	must(server.Start())
	t.Cleanup(func() { server.Wait() })

	// Another process writes it, because a file that a parallel test's child holds open cannot be executed.
	install := exec.Command("install", "/dev/stdin", dir+"/aws")
	install.Stdin = strings.NewReader(fmt.Sprintf("#!/bin/sh\nexec %s -IS %q %q \"$@\"\n", python, script, dir+"/socket"))
	must(install.Run())
	return dir
}
