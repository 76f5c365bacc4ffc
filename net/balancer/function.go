package balancer

import "context"

// A node has no credentials. It passes each request for a Lambda function to its host, and that to the front end.

const (
	// MaxFunctionBody is AWS's limit on the body of a request for a function, and on the JSON of its response.
	MaxFunctionBody = 1 << 20

	// MaxEvent leaves room for the header, and for the body's encoding.
	MaxEvent = 2 * MaxFunctionBody
)

// A Call asks for one run of the function that a target is.
type Call struct {
	Node   string // its ID, which the host fills in
	Target string // its ID
	Trace  string `json:",omitempty"`
	Event  []byte `json:",omitempty"`
}

// A Result is that of a Call. It has a Payload or a Failure.
type Result struct {
	Payload []byte  `json:",omitempty"`
	Failure Failure `json:",omitempty"`
}

// An Invoker makes a Call. It gives up when ctx ends.
type Invoker func(ctx context.Context, c Call) Result

// A Failure says why a function gave no response, as the error_reason of AWS's access logs does. Those that are not
// listed here are "Lambda" and an error code of Invoke.
type Failure string

const (
	FunctionDenied     Failure = "LambdaAccessDenied"
	FunctionFailed     Failure = "LambdaUnhandled"
	FunctionMissing    Failure = "LambdaResourceNotFound"
	FunctionThrottled  Failure = "LambdaThrottling"
	InvalidResponse    Failure = "LambdaInvalidResponse"
	RequestTooLarge    Failure = "LambdaRequestTooLarge"
	ResponseTooLarge   Failure = "LambdaResponseTooLarge"
	WebSocketRequested Failure = "LambdaWebsocketNotSupported"

	ServiceFailed      Failure = "LambdaServiceException"
	ServiceUnreachable Failure = "LambdaConnectionError"
)

func (f Failure) Error() string { return string(f) }

// IsInternal reports whether the cloud is to blame, rather than the function or its client.
func (f Failure) IsInternal() bool { return f == ServiceFailed || f == ServiceUnreachable }
