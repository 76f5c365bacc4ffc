package outbound

import (
	"bufio"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"

	"eucad/store/base/trouble"
)

const maxProxyResponse = 32 << 10

var troubles trouble.List

// Troubles says why the last connection could not use the proxy. Tenants see only that their endpoint is unreachable.
func Troubles() []trouble.Trouble { return troubles.All() }

// noteProxy records whether the proxy itself works, and returns err.
func noteProxy(err error) error {
	if !errors.Is(err, context.Canceled) {
		troubles.Note("the HTTP proxy", err, "check --proxy; until it works, tenants' webhooks and health checks fail")
	}
	return err
}

func tunnel(ctx context.Context, proxy *url.URL, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", proxy.Host)
	if err != nil {
		return nil, noteProxy(fmt.Errorf("connect to the proxy: %w", err))
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	err = connect(conn, proxy.User, address)
	if !stop() {
		err = ctx.Err()
	}
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("connect to %s through the proxy: %w", address, err)
	}
	return conn, nil
}

// connect asks for a tunnel (RFC 9110, section 9.3.6). In HTTP and TLS the client speaks first, so the buffer can
// hold nothing but the proxy's response.
func connect(conn net.Conn, user *url.Userinfo, address string) error {
	r := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: address}, Host: address, Header: http.Header{}}
	if password, ok := user.Password(); ok {
		login := user.Username() + ":" + password
		r.Header.Set("Proxy-Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(login)))
	}
	if err := r.Write(conn); err != nil {
		return err
	}
	response, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, maxProxyResponse)), r)
	if err != nil {
		return err
	}
	return checkStatus(response.StatusCode)
}

// checkStatus explains the answer to CONNECT.
func checkStatus(status int) error {
	if status == http.StatusProxyAuthRequired || status == http.StatusUnauthorized {
		return noteProxy(fmt.Errorf("status %d; check the user in --proxy, and --proxy-password-file", status))
	}
	switch noteProxy(nil); { // other refusals depend on the destination
	case status/100 == 2:
		return nil
	case status == http.StatusForbidden:
		return fmt.Errorf("status %d; the proxy must allow CONNECT to this address and port", status)
	default:
		return fmt.Errorf("status %d", status)
	}
}
