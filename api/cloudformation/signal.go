package cloudformation

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
	"eucad/api/cloudformation/wire"
	"eucad/store"
	"eucad/store/base/textfile"
	"eucad/store/cloud"
	cfn "eucad/store/module/cloudformation"
)

const (
	// responsePath takes the PUTs to wait handles, and the responses of custom resources. A token authorizes each.
	responsePath  = "/_eucad/cloudformation"
	responseLabel = "cloudformation response URL"

	maxResponse = 4096   // bytes, as on AWS
	maxSignals  = 10_000 // of a stack, until its operation ends

	// responseTooLong stands for a provider's response of more than maxResponse bytes, which fails its resource.
	responseTooLong = `{"Status": "FAILED", "Reason": "Response object is too long. The limit is 4096 bytes."}`
)

// addSignal stores a signal, unless its sender has sent one before, and reports whether it did. The caller saves the
// stack, which wakes its steps.
func addSignal(ctx context.Context, tx store.Tx, st *cfn.Stack, target string, signal resource.Signal) (bool, error) {
	row := cfn.Signal{ID: target + "/" + signal.UniqueID, AccountID: st.AccountID, StackID: st.ID, Target: target,
		Received: tx.Now()}
	if _, repeated, err := cfn.Signals.Find(ctx, tx, row.ID); repeated || err != nil {
		return false, err
	}
	full, err := cfn.HasSignals(ctx, tx.Rx, st.ID, maxSignals)
	if full {
		return false, invalid("The stack has received too many signals.")
	}
	if err == nil {
		row.Sealed, err = seal(tx.Rx, row.ID, signal)
	}
	if err != nil {
		return false, err
	}
	return true, cfn.Signals.Add(ctx, tx, row)
}

func (s *server) signalsTo(ctx context.Context, stackID, target string) (signals []resource.Signal, err error) {
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		rows, err := cfn.SignalsTo(ctx, rx, stackID, target)
		slices.SortStableFunc(rows, func(a, b cfn.Signal) int { return a.Received.Compare(b.Received) })
		signals = make([]resource.Signal, len(rows))
		for i, row := range rows {
			err = cmp.Or(err, unseal(rx, row.ID, row.Sealed, &signals[i]))
		}
		return err
	})
	return signals, err
}

func (s *server) signalResource(
	ctx context.Context, tx store.Tx, in *wire.SignalResourceInput,
) (*wire.SignalResourceOutput, error) {
	st, r, err := s.openResource(ctx, tx.Rx, *in.StackName, *in.LogicalResourceId)
	switch {
	case err != nil:
		return nil, err
	case !converges(st.Status):
		return nil, invalid("Stack %s is in %s state and cannot be signaled", st.ID, st.Status)
	case r.Step == nil || !kindOf(r.Type).Signals:
		return nil, invalid("Resource %s is in %s state and cannot be signaled", r.LogicalID, r.Status)
	}
	signal := resource.Signal{UniqueID: *in.UniqueId, Success: *in.Status == "SUCCESS"}
	added, err := addSignal(ctx, tx, st, r.Step.Token, signal)
	if !added || err != nil {
		return nil, err
	}
	var secrets redactor
	secrets.add(r.secrets())
	err = s.emit(ctx, tx, st, event{LogicalID: r.LogicalID, PhysicalID: secrets.text(r.PhysicalID), Type: r.Type,
		Status: r.Status, Reason: secrets.text("Received " + *in.Status + " signal with UniqueId " + *in.UniqueId)})
	return nil, cmp.Or(err, st.Save(ctx, tx))
}

// responseURL returns where anybody who knows it can send signals to a resource. With a step's token, it is valid
// only during that step.
func (s *server) responseURL(endpoint, rowID, stepToken string) string {
	token := base64.RawURLEncoding.EncodeToString(s.DB.Seal([]byte(rowID+" "+stepToken), responseLabel))
	return strings.TrimSuffix(endpoint, "/") + responsePath + "?token=" + token
}

// readToken returns the arguments of responseURL, or "" if the token is not valid.
func (s *server) readToken(token string) (rowID, stepToken string) {
	sealed, _ := base64.RawURLEncoding.DecodeString(token)
	plain, _ := s.DB.Unseal(sealed, responseLabel)
	rowID, stepToken, _ = strings.Cut(string(plain), " ")
	return rowID, stepToken
}

var errExpired = &cloud.Fault{Code: cloud.AccessDenied, Msg: "The URL is not valid, or nothing waits for it any more."}

// serveResponse answers as S3 does, where AWS has these URLs.
func (s *server) serveResponse(w http.ResponseWriter, r *http.Request) {
	err := error(errExpired)
	if rowID, stepToken := s.readToken(r.URL.Query().Get("token")); rowID != "" {
		var body []byte
		body, err = io.ReadAll(http.MaxBytesReader(w, r.Body, maxResponse))
		if _, tooLong := errors.AsType[*http.MaxBytesError](err); tooLong && stepToken != "" {
			body, err = []byte(responseTooLong), nil
		}
		if err != nil {
			err = invalid("The body must be complete, and at most %d bytes long.", maxResponse)
		} else {
			ctx := r.Context()
			err = s.DB.Write(ctx, func(tx store.Tx) error { return s.receive(ctx, tx, rowID, stepToken, body) })
		}
	}
	if err == nil {
		return
	}
	f, ok := errors.AsType[*cloud.Fault](err)
	status := http.StatusForbidden
	switch {
	case !ok || resource.IsThrottled(err):
		slog.Error("cannot store a signal", "err", err)
		f, status = &cloud.Fault{Code: "ServiceUnavailable", Msg: "Try again."}, http.StatusServiceUnavailable
	case f != errExpired:
		status = http.StatusBadRequest
	}
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>", f.Code)
	xml.EscapeText(w, []byte(f.Msg))
	io.WriteString(w, "</Message></Error>\n")
}

func (s *server) receive(ctx context.Context, tx store.Tx, rowID, stepToken string, body []byte) error {
	r, ok, err := cfn.Resources.Find(ctx, tx, rowID)
	if !ok || stepToken != "" && (r.Step == nil || r.Step.Token != stepToken) {
		return cmp.Or(err, error(errExpired))
	}
	st, err := cfn.FindStack(ctx, tx.Rx, r.AccountID, r.StackID)
	if st == nil || !st.Status.InProgress() {
		return cmp.Or(err, error(errExpired))
	}
	var sent struct {
		Status, Reason, UniqueID string
		Data                     json.RawMessage
	}
	if err := textfile.Unmarshal(string(body), &sent); err != nil {
		return invalid("The body must be a JSON object, with strings for Status, Reason and UniqueId: %v.", err)
	}
	signal := resource.Signal{UniqueID: sent.UniqueID, Success: sent.Status == "SUCCESS", Reason: sent.Reason}
	switch {
	case stepToken != "" && (signal.Success || sent.Status == "FAILED"):
		signal.UniqueID, signal.Data = "", string(body)
	case stepToken != "":
		return invalid("Status must be SUCCESS or FAILED.")
	case !signal.Success && sent.Status != "FAILURE", sent.UniqueID == "", len(sent.UniqueID) > 255:
		return invalid("Status must be SUCCESS or FAILURE, and UniqueId must have 1 to 255 characters.")
	case json.Unmarshal(sent.Data, &signal.Data) != nil:
		signal.Data = string(sent.Data)
	}
	if added, err := addSignal(ctx, tx, st, cmp.Or(stepToken, rowID), signal); !added || err != nil {
		return err
	}
	return st.Save(ctx, tx)
}

// signalsToHandle returns the signals of a wait handle, which may belong to another of the account's stacks.
func (h *host) signalsToHandle(ctx context.Context, rowID string) ([]resource.Signal, error) {
	var handle cfn.Resource
	err := h.DB.Read(ctx, func(rx store.Rx) (err error) {
		handle, _, err = cfn.Resources.Find(ctx, rx, rowID)
		return err
	})
	if err != nil || handle.AccountID != h.account || handle.Type != handleType {
		return nil, cmp.Or(err, resource.Failf("Handle must refer to an %s.", handleType))
	}
	return h.signalsTo(ctx, handle.StackID, rowID)
}
