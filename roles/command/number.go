package command

import (
	"errors"
	"flag"
	"math/big"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"eucad/store/base/clock"
)

type documentedFlag interface {
	cli.DocGenerationFlag
	cli.VisibleFlag
	cli.RequiredFlag
}

// A numberFlag reads what package flag does not: durations in days, percentages, and 010 as ten.
type numberFlag struct {
	documentedFlag
	respell func(string) (string, error)
}

// Apply implements cli.Flag.
func (f *numberFlag) Apply(set *flag.FlagSet) error {
	if err := f.documentedFlag.Apply(set); err != nil {
		return err
	}
	for _, name := range f.Names() {
		defined := set.Lookup(name)
		defined.Value = numberValue{defined.Value.(flag.Getter), f.respell}
	}
	return nil
}

type numberValue struct {
	flag.Getter
	respell func(string) (string, error)
}

// Set implements flag.Value.
func (v numberValue) Set(text string) error {
	text, err := v.respell(text)
	if err != nil {
		return err
	}
	return v.Getter.Set(text)
}

// withNumbers returns the flags, with a numberFlag in place of each duration, share and whole number.
func withNumbers(flags []cli.Flag) (out []cli.Flag) {
	for _, f := range flags {
		switch typed := f.(type) {
		case *cli.DurationFlag:
			f = &numberFlag{typed, respellDuration}
		case *cli.Float64Flag:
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
