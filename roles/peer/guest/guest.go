// Package guest carries the live consoles and resource samples of guests from a node to the front end, directly
// or through the relay of the zone's head. It also carries requests to freeze their file systems, and to
// restrict their instance store.
//
// A console is an upgraded connection. Input goes to the node as raw bytes. Output comes in frames, so that the
// node can say why it ends: a 16-bit length, and that many bytes. An empty frame means attach.ErrReplaced.
package guest

import "eucad/roles/peer"

// protocol is what a console's connection is upgraded to.
const protocol = "eucad-attach"

const (
	headerSize = 2
	maxFrame   = 32 << 10 // bytes after the header
)

// Codes of a node's refusals.
const (
	codeRefused    = "AttachRefused" // the message is an attach.Refusal
	codeNotRunning = peer.NotRunning
)
