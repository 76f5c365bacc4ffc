package testguest

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"
)

// resendEvery covers requests that are lost while the guest boots or migrates.
const resendEvery = time.Second

// ErrNoResponse says that the guest has not answered a request in time.
var ErrNoResponse = errors.New("the guest does not answer on its serial port")

// A Client sends requests to one guest. It is safe for concurrent use.
type Client struct {
	Attach func(context.Context) (io.ReadWriteCloser, error) // opens the guest's serial port

	mu     sync.Mutex
	lastID int
}

// Do repeats a request until the guest responds or ctx ends. A failed operation is an error.
func (c *Client) Do(ctx context.Context, req Request) (Response, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastID++
	req.ID = c.lastID
	for failure := ErrNoResponse; ; {
		resp, err := c.exchange(ctx, req)
		switch {
		case err == nil && resp.Error != "":
			return resp, errors.New(resp.Error)
		case err == nil:
			return resp, nil
		case ctx.Err() == nil:
			failure = fmt.Errorf("%w: %w", ErrNoResponse, err)
		}
		select {
		case <-ctx.Done():
			return Response{}, failure
		case <-time.After(resendEvery):
		}
	}
}

// exchange uses one connection, which a migration ends.
func (c *Client) exchange(ctx context.Context, req Request) (Response, error) {
	var helpers sync.WaitGroup
	defer helpers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	port, err := c.Attach(ctx)
	if err != nil {
		return Response{}, err
	}
	helpers.Go(func() {
		<-ctx.Done()
		port.Close()
	})
	helpers.Go(func() {
		for ctx.Err() == nil {
			port.Write(encode(requestPrefix, req)) // the reader reports a broken port
			select {
			case <-ctx.Done():
			case <-time.After(resendEvery):
			}
		}
	})
	lines := bufio.NewScanner(port)
	for lines.Scan() {
		if resp := (Response{}); decode(responsePrefix, lines.Bytes(), &resp) && resp.ID == req.ID {
			return resp, nil
		}
	}
	if err := lines.Err(); err != nil {
		return Response{}, err
	}
	return Response{}, io.EOF
}

// Serve is the guest's end. It keeps reading during an operation, so that repeated requests do not fill the port.
func Serve(port io.ReadWriter, perform func(Request) (Response, error)) {
	requests := make(chan Request, 1)
	go func() {
		defer close(requests)
		for lines := bufio.NewScanner(port); lines.Scan(); {
			if req := (Request{}); decode(requestPrefix, lines.Bytes(), &req) {
				select {
				case requests <- req:
				default:
				}
			}
		}
	}()
	var resp Response
	for req := range requests {
		if req.ID > resp.ID {
			var err error
			if resp, err = perform(req); err != nil {
				resp.Error = err.Error()
			}
			resp.ID = req.ID
		}
		port.Write(encode(responsePrefix, resp)) // the client asks again
	}
}
