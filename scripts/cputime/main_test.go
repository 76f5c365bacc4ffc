//go:build linux

package main

import (
	"os/exec"
	"testing"
	"time"
)

func TestCountsAnOrphan(t *testing.T) {
	// The kernel kills the orphan after one CPU second, however busy the machine is, and cat then ends.
	shell := exec.CommandContext(t.Context(), "sh", "-c", "read _; ( (ulimit -t 1; while :; do :; done) & ) | cat")
	start, err := shell.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := shell.Start(); err != nil {
		t.Fatal(err)
	}
	read, refused := openCounter(shell.Process.Pid)
	start.Close()
	if err := shell.Wait(); err != nil {
		t.Fatal(err)
	}
	if refused != nil {
		t.Skipf("the kernel refuses a performance counter: %v", refused)
	}
	if used, err := read(); err != nil || used < time.Second/2 {
		t.Errorf("counted %v, %v; want the orphan's second", used, err)
	}
}
