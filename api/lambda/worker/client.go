package worker

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"strings"
	"time"

	"eucad/hyper/control"
)

const (
	maxLoad      = 10 * time.Minute // an emulated guest unpacks about 2 MiB of small files a second
	answerMargin = time.Minute      // for a guest to send its answer, after the call's own limits
	maxMemoryMiB = 10240            // of AWS's largest function
)

// A Client calls a Worker.
type Client struct{ rt http.RoundTripper }

// NewClient returns a client for the worker behind rt.
func NewClient(rt http.RoundTripper) Client { return Client{rt} }

// Load sends the function and its ZIP files: code goes to /var/task, and the layers in order to /opt. A worker accepts
// one function.
func (c Client) Load(ctx context.Context, f Function, code io.Reader, layers ...io.Reader) error {
	ctx, cancel := context.WithTimeout(ctx, maxLoad)
	defer cancel()
	header, _ := json.Marshal(f) // strings and numbers only
	r, w := io.Pipe()
	written := make(chan struct{})
	go func() {
		defer close(written)
		w.CloseWithError(writeParts(w, append([]io.Reader{bytes.NewReader(header), code}, layers...)))
	}()
	answer, err := control.Post(ctx, c.rt, loadPath, r)
	r.Close()
	<-written // the caller may close its readers now
	if err != nil {
		return err
	}
	return answer.Close()
}

// writeParts writes a line with a random boundary, and then a multipart body.
func writeParts(w io.Writer, parts []io.Reader) error {
	buffer := bufio.NewWriterSize(w, 64<<10)
	body := multipart.NewWriter(buffer)
	fmt.Fprintln(buffer, body.Boundary())
	for _, r := range parts {
		part, err := body.CreatePart(nil)
		if err != nil {
			return err
		}
		if _, err := io.Copy(part, r); err != nil {
			return err
		}
	}
	return errors.Join(body.Close(), buffer.Flush())
}

// Invoke runs a call, and gives its output to log before it returns. An error means that the guest failed, not the
// function. If ctx ends, the worker kills the process.
func (c Client) Invoke(ctx context.Context, call Call, log func(string)) (Result, error) {
	ctx, cancel := context.WithTimeout(ctx, maxInit+call.Timeout+answerMargin)
	defer cancel()
	start := time.Now()
	answer, err := control.Post(ctx, c.rt, invokePath, bytes.NewReader(appendMessage(nil, call, call.Payload)))
	if err != nil {
		return Result{}, err
	}
	defer answer.Close()
	result, err := readAnswer(answer, start, log)
	if err := cmp.Or(ctx.Err(), err); err != nil {
		return Result{}, fmt.Errorf("read the guest's answer: %w", err)
	}
	answer.Read(make([]byte, 1)) // closing before the end would cost the guest a stream reset
	return result, nil
}

// readAnswer moves every time and measurement into the range that is possible for a call that began at start.
func readAnswer(r io.Reader, start time.Time, log func(string)) (result Result, err error) {
	room := maxLog + maxEvent // with the event that reports dropped output
	payload, err := readMessage(r, &result, func(data []byte) error {
		room -= len(data) + eventCost
		if len(data) == 0 || room < 0 {
			return errors.New("the log has an empty event or is too long")
		}
		log(strings.ToValidUTF8(string(data), "?"))
		return nil
	})
	if err != nil {
		return Result{}, err
	}
	elapsed := time.Since(start)
	result.Payload, result.Failed = payload, result.Failed || result.TimedOut
	result.Duration, result.Init = min(max(result.Duration, 0), elapsed), min(max(result.Init, 0), elapsed)
	result.MaxMemoryMiB = min(max(result.MaxMemoryMiB, 0), maxMemoryMiB)
	return result, nil
}
