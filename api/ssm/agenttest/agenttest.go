// Package agenttest stands in for AWS's SSM Agent, which no package registry has.
//
// It makes the agent's calls with an instance's credentials, but leaves jobs and sessions to the test. Unlike the real
// agent it recognizes no duplicate, so that a test sees every delivery.
package agenttest

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/coder/websocket"

	"eucad/api/sigv4/sigv4test"
	"eucad/api/ssm/broker"
	"eucad/api/ssm/channel"
)

// version is one with which the plugin forwards a port without multiplexing.
const version = "2.3.800.0"

// An Agent is that of one instance.
type Agent struct {
	Instance, KeyID, Secret, Token string

	Client *http.Client
	Region string

	control broker.Conn
}

func (a *Agent) request(ctx context.Context, service, method, path, target, body string) *http.Request {
	r, _ := http.NewRequestWithContext(ctx, method, "https://"+service+"."+a.Region+".amazonaws.com"+path,
		strings.NewReader(body))
	if r.Header.Set("X-Amz-Security-Token", a.Token); target != "" {
		r.Header.Set("X-Amz-Target", target)
	}
	sigv4test.SignFor(service, r, fmt.Sprintf("%x", sha256.Sum256([]byte(body))), a.KeyID, a.Secret)
	return r
}

func (a *Agent) do(r *http.Request, status int) ([]byte, error) {
	r.Close = true
	res, err := a.Client.Do(r)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if res.StatusCode != status {
		err = fmt.Errorf("%s: status %d: %s", r.URL, res.StatusCode, body)
	}
	return body, err
}

// Call calls UpdateInstanceInformation or ListInstanceAssociations.
func (a *Agent) Call(ctx context.Context, action string) error {
	in := map[string]string{"InstanceId": a.Instance}
	if action == "UpdateInstanceInformation" {
		in["AgentVersion"], in["PlatformType"] = version, "Linux"
		in["NewerMember"] = "x" // as agents have added some over time
	}
	_, err := a.do(a.request(ctx, "ssm", http.MethodPost, "/", "AmazonSSM."+action, string(channel.JSON(in))), 200)
	return err
}

// Open opens the channel of an instance ("control") or of a session ("data").
func (a *Agent) Open(ctx context.Context, kind, id string) (broker.Conn, error) {
	path := "/v1/" + kind + "-channel/" + id
	body, err := a.do(a.request(ctx, "ssmmessages", http.MethodPost, path, "", `{"MessageSchemaVersion": "1.0"}`), 201)
	var created channel.Open
	if err = cmp.Or(err, xml.Unmarshal(body, &created)); err != nil {
		return nil, err
	}
	r := a.request(ctx, "ssmmessages", http.MethodGet, path, "", "")
	return Dial(ctx, a.Client, r.URL.String(), r.Header, created.TokenValue)
}

// Dial opens a WebSocket, and sends its token.
func Dial(ctx context.Context, client *http.Client, url string, header http.Header, token string) (broker.Conn, error) {
	ws, _, err := websocket.Dial(ctx, url, &websocket.DialOptions{HTTPClient: client, HTTPHeader: header})
	if err != nil {
		return nil, err
	}
	return broker.WebSocket(ws), ws.Write(ctx, websocket.MessageText, channel.JSON(channel.Open{TokenValue: token}))
}

// An Order is a message that has arrived on the control channel.
type Order struct {
	Type, JobID string
	Job         channel.Job
	Cancel      channel.Cancel
	Session     channel.Session
}

// Connect registers the agent and opens its control channel. The result is closed with that, or when ctx ends.
func (a *Agent) Connect(ctx context.Context) (<-chan Order, error) {
	if err := a.Call(ctx, "UpdateInstanceInformation"); err != nil {
		return nil, err
	}
	conn, err := a.Open(ctx, "control", a.Instance)
	if err != nil {
		return nil, err
	}
	a.control = conn
	orders := make(chan Order, 32)
	go func() {
		defer close(orders)
		defer conn.Close()
		defer context.AfterFunc(ctx, conn.Close)()
		for {
			frame, err := conn.Read()
			if err != nil {
				return
			}
			if o, ok := parseOrder(frame); ok {
				orders <- o
			}
		}
	}()
	return orders, nil
}

func parseOrder(frame []byte) (o Order, ok bool) {
	var e channel.Envelope
	m, err := channel.Parse(frame)
	err = cmp.Or(err, json.Unmarshal(m.Payload, &e))
	for _, content := range []any{&o.Job, &o.Cancel, &o.Session} {
		err = cmp.Or(err, json.Unmarshal([]byte(e.Content), content))
	}
	o.Type, o.JobID = m.Type, e.JobID
	return o, err == nil
}

// Disconnect closes the control channel.
func (a *Agent) Disconnect() { a.control.Close() }

// Send sends a message on the control channel.
func (a *Agent) Send(messageType string, payload any) error {
	return a.control.Write(channel.Frame(messageType, payload))
}

// Acknowledge answers a job with a status code.
func (a *Agent) Acknowledge(jobID, code string) error {
	return a.Send(channel.TypeJobAck, channel.JobAck{JobID: jobID, StatusCode: code})
}

// Reply reports the result of a job of AWS-RunShellScript.
func (a *Agent) Reply(jobID, status, output string) error {
	content := channel.JSON(channel.Reply{DocumentStatus: status, RuntimeStatus: map[string]channel.StepResult{
		"aws:runShellScript": {Status: status, Output: output, StandardOutput: output}}})
	return a.Send(channel.TypeJobReply, channel.Envelope{JobID: jobID, Content: string(content)})
}
