package disk

import (
	"errors"
	"fmt"
)

// ErrBadImage is what the errors are that tell of a file which is no image, or
// none that is taken. Their text is a sentence for the person who brought it.
var ErrBadImage = errors.New("bad image")

type badImage string

func (e badImage) Error() string { return string(e) }

func (badImage) Is(target error) bool { return target == ErrBadImage }

func badf(format string, args ...any) error { return badImage(fmt.Sprintf(format, args...)) }
