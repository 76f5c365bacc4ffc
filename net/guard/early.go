package guard

import "errors"

var errEarly = errors.New("the response does not begin with the byte that was sent early")

// WriteEarly sends the first byte of the next Write now. From the reaction, net/stale learns whether the client is
// still there.
func (c *conn) WriteEarly(b byte) error {
	if !c.writing.TryLock() {
		return errEarly
	}
	defer c.writing.Unlock()
	if c.early != nil {
		return errEarly
	}
	c.early = []byte{b}
	_, err := c.Conn.Write(c.early)
	return err
}

func (c *conn) Write(b []byte) (int, error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	switch {
	case c.early == nil || len(b) == 0:
		return c.write(b)
	case b[0] != c.early[0]:
		return 0, errEarly
	}
	c.early = nil
	n, err := c.Conn.Write(b[1:])
	return n + 1, err
}
