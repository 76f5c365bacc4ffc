package worker

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
)

// A frame is a kind, a length of four bytes, and data. The request of a call is a header and a payload. The answer is
// any number of logs, a header and a payload.
const (
	headerFrame  = 'H' // a Call or Result in JSON
	payloadFrame = 'P'
	logFrame     = 'L' // the text of one event

	maxHeader = 64 << 10
)

var frameLimits = map[byte]uint32{headerFrame: maxHeader, payloadFrame: maxPayload, logFrame: maxEvent}

func startFrame(b []byte, kind byte, size int) []byte {
	return binary.BigEndian.AppendUint32(append(b, kind), uint32(size))
}

func appendMessage(b []byte, header any, payload []byte) []byte {
	text, _ := json.Marshal(header) // strings and numbers only
	b = append(startFrame(b, headerFrame, len(text)), text...)
	return append(startFrame(b, payloadFrame, len(payload)), payload...)
}

// readMessage decodes a header and returns its payload. It gives the data of preceding log frames to log.
func readMessage(r io.Reader, header any, log func([]byte) error) ([]byte, error) {
	for hasHeader := false; ; {
		kind, data, err := readFrame(r)
		switch {
		case err != nil:
		case kind == logFrame && !hasHeader && log != nil:
			err = log(data)
		case kind == headerFrame && !hasHeader:
			hasHeader, err = true, json.Unmarshal(data, header)
		case kind == payloadFrame && hasHeader:
			return data, nil
		default:
			err = fmt.Errorf("unexpected frame %q", kind)
		}
		if err != nil {
			return nil, err
		}
	}
}

func readFrame(r io.Reader) (kind byte, data []byte, err error) {
	var head [5]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return 0, nil, err
	}
	kind, size := head[0], binary.BigEndian.Uint32(head[1:])
	if size > frameLimits[kind] {
		return 0, nil, fmt.Errorf("frame %q is too large: %d bytes", kind, size)
	}
	data = make([]byte, size)
	_, err = io.ReadFull(r, data)
	return kind, data, err
}
