package e2e

import (
	"context"
	"errors"
	"net"
	"path"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"eucad/scripts/browser"
	"eucad/scripts/tier"
)

// In Chromium, a user launches a real guest on a second host, and uses its serial console and its screen. The console
// reconnects when the front end restarts, and when the operator drains the guest's node.
func TestConsole(t *testing.T) {
	tier.Require(t, tier.Guests, tier.Smoke)
	t.Parallel()
	l := newLab(t, "pair")
	front := l.front("first")
	front.ok("eucad", "image", "import", "--name", "tiny", l.tiny)
	front.ok("eucad", "node", "cordon", "first")
	user := openConsole(t, front)
	user.Open("/instances")
	user.Follow("Launch instance")
	user.Follow("Launch")
	user.Follow("Continue")
	user.Await(".heading", "running")
	id := path.Base(user.Path())
	front.ok("eucad", "node", "uncordon", "first")

	user.Follow("Serial console")
	user.Follow("Turn on and connect")
	awaitShell(front, id)
	// Text that a guest prints must not become markup or a link.
	shell(user, `kept=7; printf \<hostile\>\\033]8\;\;javascript:alert\(1\)\\007link\\033]8\;\;\\007\\n`)
	user.Inspect("guest-serial")

	l.do("kill", "first")
	user.Until(`document.querySelector("#stream").dataset.state === "waiting"`)
	l.do("start", "first")
	shell(user, "test $kept = 7")
	user.Expect("connection")

	operator := openConsole(t, front)
	operator.Open("/operator/nodes/second")
	operator.Follow("Drain")
	operator.Has(id)
	operator.Follow("Drain")
	front.eventually("the guest has moved", func() error {
		if on := nodeOf(front, id); on != "first" {
			return errors.New("it is on " + on)
		}
		return nil
	})
	operator.Await(`[aria-label="Drain progress"] a`, "first")
	operator.Inspect("guest-drained")
	shell(user, "test $kept = 7") // the same shell, on the other host

	typeOnScreen(user, id)
	user.Inspect("guest-screen")
	user.Follow("Overview")
	user.Until(`document.querySelectorAll(".plot canvas").length === 3`)
	user.Inspect("guest-charts")
	user.Follow("Terminate")
	user.Follow("Terminate")
	front.await("terminated", id)
}

// useConsoles types on the serial console and the screen of each guest.
func useConsoles(t *testing.T, front *machine, ids ...string) {
	b := openConsole(t, front)
	for _, id := range ids {
		b.Open("/instances/" + id + "/serial")
		awaitShell(front, id)
		shell(b, "imds meta-data/instance-id | grep -q "+id)
		typeOnScreen(b, id)
	}
}

const terminalText = ".xterm-accessibility-tree"

// awaitShell waits until the tiny guest has booted. Earlier keys would go to its boot loader.
func awaitShell(front *machine, id string) { front.tells("root shell", "instance", "console", id) }

// shellCommands numbers the commands of shell, so that it recognizes each one's output.
var shellCommands atomic.Int64

// shell types a command on the serial console until it has succeeded. Keys that are pressed at the
// moment of a disconnection are lost, as on a real line.
func shell(b *browser.Browser, command string) {
	mark := strconv.FormatInt(shellCommands.Add(1), 10) + "-done"
	done := `document.querySelector("` + terminalText + `").textContent.includes("status-0-` + mark + `")`
	b.Repeat(done, func() {
		b.Await("#stream-status", "Connected")
		browser.Eval[bool](b, `document.querySelector(".xterm-helper-textarea").focus(), true`)
		b.Type("\r" + command + " && echo status-$?-" + mark + "\r")
	})
}

// typeOnScreen has the shell on a guest's screen paint a green line, and finds that in the picture.
func typeOnScreen(b *browser.Browser, id string) {
	b.Open("/instances/" + id + "/screen")
	b.Repeat(`(canvas => canvas.getContext("2d").getImageData(0, 0, canvas.width, canvas.height).data.some(
		(red, i, p) => i % 4 === 0 && red < 50 && p[i + 1] > 150 && p[i + 2] < 50))(document.querySelector("#display canvas"))`,
		func() {
			b.Until(`!document.querySelector("#ctrl-alt-del").disabled`) // noVNC drops keys during its handshake
			browser.Eval[bool](b, `document.querySelector("#display canvas").focus(), true`)
			b.Type("\r" + `printf \\033[42mgreen\\033[0m` + "\r") // no quotes, so a lost key spoils only one attempt
		})
}

// openConsole returns a browser that is logged in to a front end as its operator.
func openConsole(t testing.TB, front *machine) *browser.Browser {
	return openLink(t, front, front.ok(front.eucad, "console"))
}

func openLink(t testing.TB, front *machine, link string) *browser.Browser {
	address, rest, _ := strings.Cut(strings.TrimPrefix(link, "http://"), "/")
	local := forward(t, front, address)
	b := browser.Start(t)
	b.Open("http://" + local + "/" + rest)
	b.Follow("Log in")
	return b
}

// forward returns a loopback address whose connections lead to an address in a machine's network, as ssh -L does.
func forward(t testing.TB, m *machine, address string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	host, port, _ := strings.Cut(address, ":")
	var wg sync.WaitGroup
	t.Cleanup(func() {
		l.Close()
		wg.Wait()
	})
	wg.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			wg.Go(func() {
				defer c.Close()
				cmd := m.command(context.Background(), "busybox", "nc", host, port) // it ends when the browser does
				f, err := c.(*net.TCPConn).File()
				if err != nil {
					return
				}
				defer f.Close()
				cmd.Stdin, cmd.Stdout = f, f
				cmd.Run() // the browser reports a connection that has failed
			})
		}
	})
	return l.Addr().String()
}
