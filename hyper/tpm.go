package hyper

// MaxTPMState limits TPMState.Data, in bytes. A new TPM takes about 6 KiB, and a full one under 200 KiB.
const MaxTPMState = 512 << 10

// A TPMVersion orders the states of one TPM.
type TPMVersion struct {
	Generation int64 // grows whenever a host takes the TPM over; 0 for no state at all
	Serial     int64 // grows with each change on that host
}

// Before reports whether v is older than o.
func (v TPMVersion) Before(o TPMVersion) bool {
	return v.Generation < o.Generation || v.Generation == o.Generation && v.Serial < o.Serial
}

// A TPMState is the non-volatile memory of a TPM.
type TPMState struct {
	TPMVersion
	Data []byte `json:",omitempty"` // encrypted; empty if the TPM is yet to be manufactured
}

// A TPMStart is what a Driver needs to start or receive a machine with a TPM.
type TPMStart struct {
	Key   []byte // never written to the host's disks
	State TPMState
}

// A TPMHost is a Driver whose machines can have a TPM 2.0.
type TPMHost interface {
	// TPM returns a machine's state with every change that its guest has seen acknowledged. It is the zero value if
	// this host has none, or if the machine was received and has not run yet. It is cheap while nothing changes.
	TPM(id string) (TPMState, error)

	// TPMChanges receives a value soon after a state that TPM has returned is outdated.
	TPMChanges() <-chan struct{}
}
