package stream

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"golang.org/x/crypto/ssh"

	"eucad/api/connect"
	connectwire "eucad/api/connect/wire"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/hyper/attach"
	"eucad/store/cloud"
)

// A ticketResponse has a Ticket, or a Message that says why not.
type ticketResponse struct {
	Ticket  string `json:"ticket,omitempty"`
	History string `json:"history,omitempty"` // the serial port's recent output, in base64
	Message string `json:"message,omitempty"`
	Retry   bool   `json:"retry,omitempty"`
}

func scopeOf(r *page.Request, port string) scope {
	return scope{r.Session.Viewer.Account, r.Session.ID, r.PathValue("id"), port}
}

// serveTicket has status 200 also without a ticket, because waiting for an instance is not a failure.
func (s *server) serveTicket(w http.ResponseWriter, r *page.Request, port string) error {
	var response ticketResponse
	if g, err := s.authorize(r); err != nil {
		response = refusal(r, err)
	} else if secret, ok := s.tickets.issue(scopeOf(r, port), g, time.Now()); !ok {
		response = ticketResponse{Message: "The account is opening too many connections. Trying again…", Retry: true}
	} else {
		response = ticketResponse{Ticket: secret, History: history(r, port)}
	}
	return response.send(w)
}

func (t ticketResponse) send(w http.ResponseWriter) error {
	body, err := json.Marshal(t)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/json")
	w.Write(body)
	return nil
}

// authorize pushes a throwaway key as the logged-in principal, and takes the Grant that it earns.
func (s *server) authorize(r *page.Request) (*connect.Grant, error) {
	public, _, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	key, err := ssh.NewPublicKey(public)
	if err != nil {
		return nil, err
	}
	id := r.PathValue("id")
	in := &connectwire.SendSerialConsoleSSHPublicKeyInput{InstanceId: &id,
		SSHPublicKey: new(string(ssh.MarshalAuthorizedKey(key)))}
	if err := r.Exec(in); err != nil {
		return nil, err
	}
	g := s.Connect.Redeem(id, key)
	if g == nil {
		return nil, errors.New("the key that was just pushed is gone")
	}
	return g, nil
}

// Codes with which any API refuses a call that may work later.
const (
	rateExceeded    = "RequestLimitExceeded"
	internalFailure = "InternalFailure"
)

// refusal explains why there is no ticket, and says whether to ask again.
func refusal(r *page.Request, err error) ticketResponse {
	switch cloud.FaultCode(err) {
	case connect.StateInvalid:
		_, state, err := describe(r, r.PathValue("id"))
		if isGone(state) {
			return ticketResponse{Message: goneText}
		}
		if err != nil || state == string(cloud.Running) {
			state = "not ready"
		}
		return ticketResponse{Message: "The instance is " + state + ". This page connects when it is running.", Retry: true}
	case connect.AccessDisabled:
		return ticketResponse{Message: "Serial console access is off for this account."}
	case connect.Throttled, rateExceeded, internalFailure:
		return ticketResponse{Message: ui.Failed(err).Text, Retry: true}
	}
	if ui.Denied(err) {
		return ticketResponse{Message: "Not allowed. " + ui.Failed(err).Text}
	}
	return ticketResponse{Message: ui.Failed(err).Text}
}

// history returns what the serial port has written, or "" if the user may not read it or its host does not answer.
func history(r *page.Request, port string) string {
	const action = "ec2:GetConsoleOutput"
	if port != attach.Serial || !r.May(action) {
		return ""
	}
	out, err := r.Call[wire.GetConsoleOutputOutput](&wire.GetConsoleOutputInput{InstanceId: new(r.PathValue("id"))})
	if err != nil {
		return ""
	}
	return query.Val(out.Output)
}
