package connect

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/crypto/ssh"
)

// An ignoredChannel is one whose client never answers.
type ignoredChannel struct{ ssh.Channel }

func (ignoredChannel) SendRequest(string, bool, []byte) (bool, error) { return false, nil }
func (ignoredChannel) Close() error                                   { return nil }

func TestEndClosesTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		raw, peer := net.Pipe()
		(&sshClient{Channel: ignoredChannel{}, raw: raw}).End(errClientLeft)
		peer.SetDeadline(time.Now().Add(2 * goodbyeTime))
		if _, err := peer.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("the connection is still open: %v", err)
		}
	})
}
