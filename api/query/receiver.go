package query

// A Receiver is the http.ResponseWriter of a client in this process, such as the console. It gets the
// answer of a Query action as a value, which saves encoding and parsing it. Errors are written as usual.
type Receiver interface {
	Receive(out any)
}

// A Lazy answer is not its action's wire type, but can make it.
type Lazy interface {
	Wire() Output
}
