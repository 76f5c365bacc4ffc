// Package channel has the messages that AWS's SSM Agent and Session Manager plugin exchange over WebSockets.
//
// A channel opens with a token in JSON text (Open). Each later message is a binary frame (Message). An agent's control
// channel carries jobs and their results (payload.go). A session's data channel carries numbered messages, which its
// two ends acknowledge and retransmit (Stream). AWS publishes no specification: the two programs' source defines this.
package channel

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"time"
	"uuid"
)

// MaxSize limits a received frame. The agent keeps its own below 142,000 bytes.
const MaxSize = 256 << 10

// The types of messages.
const (
	TypeStartSession = "interactive_shell"
	TypeClosed       = "channel_closed"
	TypeTaskComplete = "agent_task_complete"
	TypeTaskAck      = "agent_task_acknowledge"
	TypeJob          = "agent_job"
	TypeJobAck       = "agent_job_ack"
	TypeJobReply     = "agent_job_reply"
	TypeJobReplyAck  = "agent_job_reply_ack"

	TypeInput        = "input_stream_data"
	TypeOutput       = "output_stream_data"
	TypeAck          = "acknowledge"
	TypeSessionState = "agent_session_state"
)

// The offsets of a frame's fields. The first field is the header's length, which excludes the payload's length.
const (
	typeAt        = 4
	versionAt     = 36
	timeAt        = 40
	sequenceAt    = 48
	idAt          = 64 // after 8 bytes of flags, which no receiver reads
	digestAt      = 80
	payloadTypeAt = 112
	lengthAt      = 116
	payloadAt     = 120
)

// A Message is one binary frame.
type Message struct {
	Type        string
	Sequence    int64
	ID          uuid.UUID
	PayloadType uint32
	Payload     []byte
}

var errMalformed = errors.New("the message is not a frame of the Session Manager protocol")

// Parse reads a frame, whose memory the payload shares. Like the agent, it leaves the payload's integrity to TLS.
func Parse(frame []byte) (Message, error) {
	be := binary.BigEndian
	if len(frame) < payloadAt || be.Uint32(frame) != lengthAt ||
		int64(be.Uint32(frame[lengthAt:])) != int64(len(frame)-payloadAt) {
		return Message{}, errMalformed
	}
	m := Message{Type: string(bytes.Trim(frame[typeAt:versionAt], " \x00")), Payload: frame[payloadAt:],
		Sequence: int64(be.Uint64(frame[sequenceAt:])), PayloadType: be.Uint32(frame[payloadTypeAt:])}
	swapHalves(m.ID[:], frame[idAt:digestAt])
	return m, nil
}

// Encode returns the frame of m.
func (m Message) Encode() []byte {
	be, frame := binary.BigEndian, make([]byte, payloadAt, payloadAt+len(m.Payload))
	be.PutUint32(frame, lengthAt)
	for n := typeAt + copy(frame[typeAt:versionAt], m.Type); n < versionAt; n++ {
		frame[n] = ' '
	}
	be.PutUint32(frame[versionAt:], 1)
	be.PutUint64(frame[timeAt:], uint64(time.Now().UnixMilli()))
	be.PutUint64(frame[sequenceAt:], uint64(m.Sequence))
	swapHalves(frame[idAt:digestAt], m.ID[:])
	digest := sha256.Sum256(m.Payload)
	copy(frame[digestAt:], digest[:])
	be.PutUint32(frame[payloadTypeAt:], m.PayloadType)
	be.PutUint32(frame[lengthAt:], uint32(len(m.Payload)))
	return append(frame, m.Payload...)
}

// swapHalves copies a UUID from or to a frame, which has its low half first.
func swapHalves(to, from []byte) {
	copy(to[:8], from[8:])
	copy(to[8:], from[:8])
}

// Frame returns a new message whose payload is one of this package's types.
func Frame(messageType string, payload any) []byte {
	return Message{Type: messageType, ID: uuid.New(), Payload: JSON(payload)}.Encode()
}

// JSON encodes one of this package's types, which cannot fail.
func JSON(payload any) []byte {
	text, _ := json.Marshal(payload)
	return text
}
