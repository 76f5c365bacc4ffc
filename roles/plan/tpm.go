package plan

import "eucad/hyper"

// TPMPath of the front end takes a TPMUpdate and returns a TPMReply. TPMs are not in plans, which nodes write to disk.
const TPMPath = "/tpm"

// A TPMUpdate stores a node's copy of an instance's TPM state, if that is newer than the stored one.
type TPMUpdate struct {
	ID    string
	State hyper.TPMState // zero if the node has none
	Fetch bool           // asks for the key and the newest state
}

// A TPMReply answers a TPMUpdate.
type TPMReply struct {
	hyper.TPMStart // with Fetch only

	Refused string `json:",omitempty"` // why the node may not have or change this TPM
	Lost    string `json:",omitempty"` // why there is no state to fetch
}
