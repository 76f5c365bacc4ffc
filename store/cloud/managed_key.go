package cloud

import "time"

// ManagedKeyLifetime is how long a guest can read a ManagedKey, as on AWS.
const ManagedKeyLifetime = time.Minute

// A ManagedKey is an SSH key that EC2 Instance Connect has pushed to an instance. Only its node's memory holds it.
type ManagedKey struct {
	User        string
	Fingerprint string
	Record      string // the signed key, as the metadata service lists it

	Chain string            // the signer's certificate and its CA, as PEM
	OCSP  map[string][]byte // by a certificate's SHA-1 in upper-case hex
}
