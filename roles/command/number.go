package command

import (
	"errors"
	"math/big"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/store/base/clock"
)

type documentedFlag interface {
	cli.Flag
	cli.DocGenerationFlag
	cli.VisibleFlag
	cli.RequiredFlag
}

// A numberFlag reads what package strconv does not: durations in days, percentages, and 010 as ten. Like any flag
// without the method IsLocal, subcommands do not inherit it.
type numberFlag struct {
	documentedFlag
	respell func(string) (string, error)
}

// Set implements cli.Flag.
func (f *numberFlag) Set(name, text string) error {
	text, err := f.respell(text)
	if err != nil {
		return err
	}
	return f.documentedFlag.Set(name, text)
}

// prepareFlags returns the flags, with a numberFlag in place of each duration, share and whole number. It also
// keeps subcommands from inheriting any of them, because they would accept it and not read it.
func prepareFlags(flags []cli.Flag) (out []cli.Flag) {
	for _, f := range flags {
		switch typed := f.(type) {
		case *cli.BoolFlag:
			typed.Local = true
		case *cli.StringFlag:
			typed.Local = true
		case *cli.StringSliceFlag:
			typed.Local, typed.Config.TrimSpace = true, true
		case *cli.DurationFlag:
			f = &numberFlag{typed, respellDuration}
		case *cli.Float64Flag:
			typed.Local = true
			if strings.Contains(typed.Usage, "`SHARE`") || strings.Contains(typed.Usage, "`RATIO`") {
				f = &numberFlag{typed, respellShare}
			}
		case *cli.IntFlag, *cli.Int64Flag, *cli.Uint64Flag:
			f = &numberFlag{f.(documentedFlag), respellWhole}
		}
		out = append(out, f)
	}
	return out
}

func respellDuration(text string) (string, error) {
	d, err := clock.ParseDuration(text)
	return d.String(), err
}

func respellShare(text string) (string, error) {
	if percent, ok := strings.CutSuffix(text, "%"); ok {
		text = percent + "e-2"
	}
	if _, err := strconv.ParseFloat(text, 64); err != nil {
		return "", errors.New("write a number such as 0.5, or a percentage such as 50%")
	}
	return text, nil
}

func respellWhole(text string) (string, error) {
	n, ok := new(big.Int).SetString(text, 10)
	if !ok {
		return "", errors.New("write a whole number such as 10, without separators or a unit")
	}
	return n.String(), nil
}
