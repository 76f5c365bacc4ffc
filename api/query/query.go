// Package query has the parts of AWS's Query protocol: forms, the primitives of decoders and XML encoders, and EC2's
// filters. Package protocol makes a codec of them, and EC2's generated wire types use them directly. The Request of
// every protocol is here too, because its parameters are a Form.
package query

// Val returns what p points to, or the zero value when p is nil: for optional
// parameters where absent and zero mean the same.
func Val[T any](p *T) T {
	if p == nil {
		var zero T
		return zero
	}
	return *p
}
