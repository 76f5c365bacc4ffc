package health

import (
	"errors"
	"fmt"
	"io"
	"syscall"

	"eucad/net/balancer"
)

// A failure is a cause in fixed words. A cause that quoted a port or the target's bytes would differ with each check,
// and each change is written to the front end's store.
type failure string

func (f failure) Error() string { return string(f) }

const (
	errNoConnection failure = "connection timed out"
	errNoResponse   failure = "connected, but the response timed out"
	errHandshake    failure = "TLS handshake failed"
	errNoHTTP2      failure = "the target does not offer HTTP/2"
	errNoGRPC       failure = "the response has no gRPC status"
)

// A codeError is a status that the check does not accept.
type codeError int

func (c codeError) Error() string { return fmt.Sprintf("the target answered with status %d", int(c)) }

// isOverload reports whether the node lacked the resources for a check, which says nothing about the target.
func isOverload(err error) bool {
	errno, _ := errors.AsType[syscall.Errno](err)
	return errno == syscall.EMFILE || errno == syscall.ENFILE || errno == syscall.ENOBUFS || errno == syscall.ENOMEM ||
		errno == syscall.EADDRNOTAVAIL // clients' connections have taken all source ports
}

// result translates the outcome of run into AWS's terms.
func (p *probe) result(err error) balancer.TargetHealth {
	if err == nil {
		return balancer.TargetHealth{State: balancer.Healthy}
	}
	h := balancer.TargetHealth{State: balancer.Unhealthy, Reason: "Target.FailedHealthChecks",
		Description: "Health checks failed", Cause: cause(err)}
	code, mismatch := err.(codeError)
	switch {
	case p.kind == balancer.Network: // it has only one reason
	case mismatch:
		h.Reason = "Target.ResponseCodeMismatch"
		h.Description = fmt.Sprintf("Health checks failed with these codes: [%d]", int(code))
	case err == errNoConnection || err == errNoResponse:
		h.Reason, h.Description = "Target.Timeout", "Request timed out"
	}
	return h
}

func cause(err error) string {
	var (
		known  failure
		lambda balancer.Failure
		code   codeError
		errno  syscall.Errno
	)
	switch {
	case errors.As(err, &known):
		return known.Error()
	case errors.As(err, &lambda):
		return "the function gave no response: " + lambda.Error()
	case errors.As(err, &code):
		return code.Error()
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET),
		errors.Is(err, syscall.EPIPE):
		return "the target closed the connection"
	case errors.As(err, &errno):
		return errno.Error()
	}
	return "invalid HTTP response"
}
