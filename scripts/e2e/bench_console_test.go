package e2e

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"eucad/hyper/hypertest"
)

// BenchmarkSerialEcho measures a keystroke's echo from a real guest on the web console's WebSocket, and with
// virsh console on the same guest. A serial port has one user at a time, so they cannot take turns.
func BenchmarkSerialEcho(b *testing.B) {
	const console = "http://127.0.0.1:8780"
	h := newHost(b, "--console", strings.TrimPrefix(console, "http://"))
	image := h.ok(h.eucad, "image", "import", "--dir", h.dir, "--name", "tiny", h.tiny)
	h.ec2("enable-serial-console-access")
	id := h.ec2("run-instances", "--image-id", image, "--instance-type", "t2.nano", "--query", "Instances[0].InstanceId")
	h.tells("root shell", "instance", "console", "--dir", h.dir, id) // login discards earlier input

	// go test's timeout does not apply to benchmarks, so a lost keystroke would block a read forever.
	ctx, cancel := context.WithTimeout(b.Context(), 10*time.Minute)
	defer cancel()

	client := h.httpClient()
	client.Jar, _ = cookiejar.New(nil) // it cannot fail without options
	post := func(path, form string) []byte {
		resp, err := client.Post(console+path, "application/x-www-form-urlencoded", strings.NewReader(form))
		if err != nil {
			b.Fatal(err)
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode != http.StatusOK {
			b.Fatalf("%s: %s %v\n%s", path, resp.Status, err, body)
		}
		return body
	}
	_, token, _ := strings.Cut(h.ok(h.eucad, "console", "--dir", h.dir), "#")
	post("/login/link", "token="+token)
	var answer struct{ Ticket string }
	if err := json.Unmarshal(post("/instances/"+id+"/serial/ticket", ""), &answer); err != nil {
		b.Fatal(err)
	}
	socket, _, err := websocket.Dial(ctx, console+"/instances/"+id+"/serial/socket",
		&websocket.DialOptions{HTTPClient: client, HTTPHeader: http.Header{"Origin": {console}}})
	if err == nil {
		err = socket.Write(ctx, websocket.MessageText, []byte(answer.Ticket))
	}
	if err == nil {
		_, _, err = socket.Read(ctx) // "ready"
	}
	if err != nil {
		b.Fatal(err)
	}
	stream := websocket.NetConn(ctx, socket, websocket.MessageBinary)
	hypertest.Type(b, stream, "echo $((6*7))up\r", "42up")

	echo := func(s io.ReadWriter) time.Duration {
		start := time.Now()
		hypertest.Type(b, s, "@", "@")
		defer hypertest.Type(b, s, "\x7f", "\b")
		return time.Since(start)
	}
	var ours, floor []time.Duration
	for b.Loop() {
		ours = append(ours, echo(stream))
	}
	stream.Close()

	virsh := h.Command(ctx, "script", "-qfc", "virsh -c qemu:///system console "+id, "/dev/null")
	var terminal struct {
		io.Reader
		io.Writer
	}
	terminal.Writer, _ = virsh.StdinPipe() // they fail only after Start
	terminal.Reader, _ = virsh.StdoutPipe()
	if err := virsh.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { virsh.Wait() })
	hypertest.Type(b, terminal, "", "Escape character")
	time.Sleep(time.Second) // virsh flushes its input when it sets raw mode
	for range ours {
		floor = append(floor, echo(terminal))
	}
	b.ReportMetric(float64(median(ours))/1e3, "echo-µs")
	b.ReportMetric(float64(median(ours))/float64(median(floor)), "x-virsh")
}
