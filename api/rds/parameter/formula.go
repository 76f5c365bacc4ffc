package parameter

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

var errFormula = errors.New("a formula may have only numbers, + - * /, DBInstanceClassMemory, DBInstanceVCPU, " +
	"LEAST, GREATEST, SUM and log")

// A formula is the rest of one that is being evaluated.
//
// https://docs.aws.amazon.com/AmazonRDS/latest/UserGuide/USER_ParamValuesRef.html
type formula struct {
	text            string
	cpus, memoryMiB int
	bad             bool
}

func evaluate(text string, cpus, memoryMiB int) (float64, error) {
	f := formula{text: strings.ReplaceAll(text, " ", ""), cpus: cpus, memoryMiB: memoryMiB}
	if n := f.sum(); !f.bad && f.text == "" {
		return n, nil
	}
	return 0, errFormula
}

func (f *formula) accept(token string) (ok bool) {
	f.text, ok = strings.CutPrefix(f.text, token)
	return ok
}

func (f *formula) expect(token string) { f.bad = !f.accept(token) || f.bad }

func (f *formula) sum() float64 {
	for n := f.product(); ; {
		switch {
		case f.accept("+"):
			n += f.product()
		case f.accept("-"):
			n -= f.product()
		default:
			return n
		}
	}
}

func (f *formula) product() float64 {
	for n := f.operand(); ; {
		switch {
		case f.accept("*"):
			n *= f.operand()
		case f.accept("/"):
			divisor := f.operand()
			n, f.bad = n/divisor, f.bad || divisor == 0
		default:
			return n
		}
	}
}

func (f *formula) operand() float64 {
	switch {
	case f.accept("-"):
		return -f.operand()
	case f.accept("{"), f.accept("${"):
		defer f.expect("}")
		return math.Trunc(f.sum())
	case f.accept("("):
		defer f.expect(")")
		return f.sum()
	}
	rest := strings.TrimLeftFunc(f.text, func(r rune) bool { return r == '.' || unicode.In(r, unicode.L, unicode.N) })
	word := f.text[:len(f.text)-len(rest)]
	f.text = rest
	switch strings.ToLower(word) {
	case "dbinstanceclassmemory":
		return float64(f.memoryMiB) * (1 << 20)
	case "dbinstancevcpu":
		return float64(f.cpus)
	case "least":
		return slices.Min(f.arguments())
	case "greatest":
		return slices.Max(f.arguments())
	case "sum":
		total := 0.0
		for _, n := range f.arguments() {
			total += n
		}
		return total
	case "log":
		all := f.arguments()
		f.bad = f.bad || len(all) > 1
		return math.Log2(all[0])
	}
	n, _ := strconv.ParseFloat(word, 64)
	f.bad = f.bad || !isDecimal(word, ".")
	return n
}

func (f *formula) arguments() []float64 {
	f.expect("(")
	all := []float64{f.sum()}
	for f.accept(",") {
		all = append(all, f.sum())
	}
	f.expect(")")
	return all
}
