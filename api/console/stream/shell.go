package stream

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ssm/broker"
	"eucad/api/ssm/channel"
	"eucad/api/ssm/wire"
	"eucad/net/guard"
	"eucad/store/cloud"
)

// A shell is a Session Manager session, for which the console takes the plugin's part. Its ticket is the session's ID
// and token, and the browser sends the terminal's size in text messages.
const (
	shellPort       = "shell"
	startSession    = "ssm:StartSession"
	checkLoginEvery = 5 * time.Second
)

func (s *server) showShell(r *page.Request, p *ui.Page, id string) (err error) {
	var causes []string
	if r.Exec(&wire.GetConnectionStatusInput{Target: &id}) == nil { // else StartSession explains
		causes, err = s.Sessions.Diagnose(r.Context(), r.Session.Viewer.Account, id)
	}
	switch {
	case !r.May(startSession):
		p.Body = []ui.Component{ui.Notice{Tone: ui.Warning, Title: "Not allowed",
			Text: "To open a shell, you need the permission " + startSession + "."}}
	case causes != nil:
		n := ui.Notice{Tone: ui.Warning, Title: "Session Manager cannot reach this instance",
			Actions: []ui.Action{r.Action("Check again", pageURL(id, shellPort), "")}}
		for _, cause := range causes {
			n.Items = append(n.Items, ui.Text(cause))
		}
		p.Body = []ui.Component{n}
	default:
		addTerminal(p, viewerData{URL: pageURL(id, shellPort), Label: "Shell", Resize: true})
		p.Body = append(p.Body, ui.Code{Label: "From the command line", Text: "aws ssm start-session --target " + id})
	}
	return err
}

func serveShellTicket(w http.ResponseWriter, r *page.Request) error {
	out, err := r.Call[wire.StartSessionOutput](&wire.StartSessionInput{Target: new(r.PathValue("id"))})
	if err != nil {
		return refusal(r, err).send(w)
	}
	return ticketResponse{Ticket: *out.SessionId + " " + *out.TokenValue}.send(w)
}

func (s *server) serveShell(w http.ResponseWriter, r *page.Request) error {
	conn, ticket := s.accept(w, r)
	if conn == nil {
		return nil
	}
	defer conn.CloseNow()
	id, token, _ := strings.Cut(string(ticket), " ")
	session := s.Sessions.Dial(id, token)
	if session == nil {
		conn.Close(closeRetry, "The ticket is invalid or has expired.")
		return nil
	}
	guard.Trust(r.Context())

	var tasks sync.WaitGroup
	defer tasks.Wait()
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	context.AfterFunc(ctx, session.Close)
	b := &browser{conn: conn, request: r}
	stream := channel.NewStream(channel.TypeInput, func(frame []byte) { _ = session.Write(frame) }) // Read fails too
	for _, task := range []func(){
		func() { keepAlive(ctx, conn) }, func() { stream.Retransmit(ctx) }, func() { b.awaitLogout(ctx) },
		func() { b.sendInput(ctx, stream) },
	} {
		tasks.Go(func() {
			task()
			cancel()
		})
	}
	why := b.showOutput(ctx, session, stream)
	s.Sessions.Hangup(id)
	b.close(closeFinal, cmp.Or(why, "The session has ended."))
	return nil
}

func (b *browser) awaitLogout(ctx context.Context) {
	for cloud.FaultCode(b.Check(ctx)) == "" {
		select {
		case <-ctx.Done():
			return
		case <-time.After(checkLoginEvery):
		}
	}
}

func (b *browser) sendInput(ctx context.Context, stream *channel.Stream) {
	for {
		kind, input, err := b.conn.Read(context.Background())
		if err != nil {
			return
		}
		payloadType := uint32(channel.PayloadData)
		if kind == websocket.MessageText {
			payloadType = channel.PayloadSize
		}
		for chunk := range slices.Chunk(input, channel.ChunkSize) {
			if stream.Send(ctx, payloadType, chunk) != nil {
				return
			}
		}
	}
}

// showOutput relays the shell's output, and returns why that has ended. The browser is told to start with the first.
func (b *browser) showOutput(ctx context.Context, session broker.Conn, stream *channel.Stream) (why string) {
	ready := sync.OnceValue(b.Ready)
	for {
		frame, err := session.Read()
		m, parseErr := channel.Parse(frame)
		var closed channel.Closed
		if err != nil || parseErr != nil || m.Type == channel.TypeClosed && json.Unmarshal(m.Payload, &closed) == nil {
			return closed.Output
		}
		for _, m := range stream.Receive(m) {
			switch m.PayloadType {
			case channel.PayloadHandshakeRequest:
				err = stream.Send(ctx, channel.PayloadHandshakeResponse, []byte(channel.HandshakeResponse))
			case channel.PayloadData:
				err = cmp.Or(ready(), b.conn.Write(ctx, websocket.MessageBinary, m.Payload))
			}
			if err != nil {
				return ""
			}
		}
	}
}
