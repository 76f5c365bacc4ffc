package peer

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"
)

// recordsHeader offers and accepts a recordFormat. Without it, as with an older peer, the connection stays in TLS.
const recordsHeader = "Eucad-Records"

// UpgradeBulk is Upgrade for a caller that may have used ConnectBulk.
func UpgradeBulk(w http.ResponseWriter, r *http.Request, protocol string) (net.Conn, error) {
	// A relay has one TLS session with each side, so the ends share no keys.
	if r.Header.Get(recordsHeader) != recordFormat || r.Header.Get(hopsHeader) != "" || r.TLS == nil {
		return Upgrade(w, r, protocol)
	}
	c, err := upgrade(w, r, protocol, recordsHeader+": "+recordFormat+"\r\n")
	if err != nil {
		return nil, err
	}
	records := newRecordConn(c.(*tls.Conn).NetConn(), r.TLS.ExportKeyingMaterial, false)
	// The client's TLS reads ahead, so it says when it has stopped.
	if err = records.SetReadDeadline(time.Now().Add(headerTime)); err == nil {
		_, err = io.ReadFull(records, make([]byte, 1))
	}
	if err == nil {
		err = records.SetReadDeadline(time.Time{})
	}
	if err != nil {
		records.Close()
		return nil, fmt.Errorf("%w: the client disconnected: %w", context.Canceled, err)
	}
	return records, nil
}

// ConnectBulk is Connect for a protocol that moves much data and delimits its messages, such as that of a disk. The
// connection costs less CPU time if the peer answers with UpgradeBulk.
func (c *Client) ConnectBulk(ctx context.Context, path, protocol string) (net.Conn, error) {
	return c.connect(ctx, path, protocol, true)
}

// startRecords leaves TLS, after the server has accepted the offer.
func startRecords(c *tls.Conn) (net.Conn, error) {
	state := c.ConnectionState()
	records := newRecordConn(c.NetConn(), state.ExportKeyingMaterial, true)
	if _, err := records.Write([]byte{0}); err != nil {
		records.Close()
		return nil, err
	}
	return records, nil
}
