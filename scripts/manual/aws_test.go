package main

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

// startAWS imports the AWS CLI once, and returns shell code that puts it on the PATH as aws. It needs root.
func startAWS(t *testing.T) string {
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
	script, err := filepath.Abs("testdata/aws.py")
	must(err)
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
	return fmt.Sprintf("PATH=%q:$PATH\n", dir)
}
