package command

import (
	"io"
	"strings"
	"testing"
)

func TestReclaimWorkstation(t *testing.T) {
	c := newCloud(t, "--lend-windows", "Mon-Sun")
	listed := func(state string) {
		t.Helper()
		c.until(func() bool { return strings.Contains(c.eucad("node", "list"), state) })
	}
	listed("workstation: open")
	c.prints("node reclaim", `^this workstation is closed \(reclaimed by its owner\)`)
	listed("workstation: closed (reclaimed by its owner)")

	c.stop()
	c.prints("node lending", "eucad is not running on this host; the workstation was last closed")
	c.start()
	c.prints("node lending", "^to lend it again, run: eucad node lend$")
	c.prints("node lend", "^this workstation is open$")
	listed("workstation: open")

	c.stop()
	c.prints("node reclaim", "the change is saved, but takes effect only when eucad runs")
	c.start()
	listed("workstation: closed")

	c.stop()
	c.args = c.args[:len(c.args)-2]
	c.start()
	listed("in service")
	c.prints("node reclaim", "this host is not a workstation node")
}

func TestBadLendingFlags(t *testing.T) {
	for flags, want := range map[string]string{
		"--role node --lend-windows Mo-Fr": `--lend-windows: window "Mo-Fr": "Mo" is not one of`,
		"--role node --lend-idle 5s":       "--lend-idle must be 0 or at least 1m0s",
		"--role node --lend-load -1":       "--lend-load must be 0 or a positive number",
		"--role frontend --lend-idle 15m":  "are settings of a node",
	} {
		args := append([]string{"eucad", "--dir", t.TempDir()}, strings.Fields(flags)...)
		if err := Run(t.Context(), args, io.Discard, Program{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("eucad %s: %v, want an error with %q", flags, err, want)
		}
	}
}

func TestReclaimWaits(t *testing.T) {
	c := newCloud(t, "--lend-windows", "Mon-Sun")
	c.prints("node reclaim --wait", "^it has no guests$")
}

func TestBadBatchFlags(t *testing.T) {
	const node = "--role node --lend-batch "
	for line, want := range map[string]string{
		node + "--lend-idle 15m":               "cannot be combined",
		node + "--pci-devices t4=0000:3b:00.0": "needs --lend-rebind",
		node + "--lend-rebind rebind":          "must be an absolute path",
		"--role frontend --lend-batch":         "are settings of a node",
		"node lend --for 1h":                   "pass its ID with --job",
		"node lend --job 7 --for 5m":           "--for must be more than 10m",
		"slurm borrow":                         "set --max",
		"slurm borrow --min 3 --max 2":         "--min must be between",
		"slurm borrow --max 2 --idle 1s":       "--idle must be at least",
	} {
		args := append([]string{"eucad", "--dir", t.TempDir()}, strings.Fields(line)...)
		if err := Run(t.Context(), args, io.Discard, Program{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("eucad %s: %v, want an error with %q", line, err, want)
		}
	}
}
