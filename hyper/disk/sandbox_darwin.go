package disk

import (
	"errors"
	"os/exec"
)

// runConfined refuses to parse an untrusted image without the sandbox. The simulator converts no images.
func runConfined(*exec.Cmd, string) error { return errors.New("converting disk images needs Linux") }
