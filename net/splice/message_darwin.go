package splice

import (
	"errors"
	"os"
	"syscall"
)

// A Message takes no bytes on macOS.
type Message struct{}

func (*Message) AddBytes([]byte) error              { return errors.ErrUnsupported }
func (*Message) AddFile(*os.File, int64, int) error { return errors.ErrUnsupported }
func (*Message) AddSocket(syscall.Conn, int) error  { return errors.ErrUnsupported }
func (*Message) Send(syscall.Conn) error            { return errors.ErrUnsupported }
func (*Message) Release()                           {}
