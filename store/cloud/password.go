package cloud

import (
	"bytes"
	"encoding/base64"
	"time"
)

// A Password is the administrator's password of a Windows instance. The guest has encrypted it with the key pair.
type Password struct {
	Data string // base64
	At   time.Time
}

// An RSA ciphertext is as long as its key, which has 1,024 to 16,384 bits.
const minCiphertext, maxCiphertext = 1024 / 8, 16384 / 8

// FindPassword returns the last valid <Password> block of console output, as EC2's launch agents print it, or "".
func FindPassword(output []byte) (data string) {
	for _, rest := range bytes.Split(output, []byte("<Password>"))[1:] {
		block, _, closed := bytes.Cut(rest, []byte("</Password>"))
		if !closed {
			continue
		}
		text := string(bytes.Join(bytes.Fields(block), nil))
		if b, err := base64.StdEncoding.DecodeString(text); err == nil && len(b) >= minCiphertext && len(b) <= maxCiphertext {
			data = text
		}
	}
	return data
}

// NotePassword keeps a new password from a Windows instance's console output, which is rotated and expires.
func (i *Instance) NotePassword(c Console, now time.Time) {
	if !i.Hardware.Windows {
		return
	}
	output, _ := c.Output() // unreadable output has no password
	if data := FindPassword(output); data != "" && (i.Password == nil || i.Password.Data != data) {
		i.Password = &Password{Data: data, At: now}
	}
}
