package expr

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"
)

// evaluate computes an expression over five minutes of a Sunday.
func evaluate(source string) ([]Series, Traits, error) {
	none := math.NaN()
	data := [][]float64{{30, 20, 0, 0, none}, {20, none, 20, none, none}, {none, 1, none, none, 7}, nil}
	p, err := Compile([]Definition{{"m1", "", 60}, {"m2", "", 60}, {"sparse", "", 60}, {"empty", "", 60},
		{"e", source, 0}, {"twice", "2*m1", 0}})
	if err != nil {
		return nil, Traits{}, err
	}
	metric := func(i int) Input {
		return Input{Read: func(_ int64, values []float64) error { copy(values, data[i]); return nil }}
	}
	from := time.Date(2026, 3, 1, 23, 58, 0, 0, time.UTC).Unix()
	e := Evaluation{Program: p, From: from, To: from + 300, Metric: metric,
		Search: func(s *Search) (found []Input, _ error) {
			for i, name := range []string{"NetworkIn", "NetworkOut"} {
				if s.Matches("AWS/EC2", name, []Dimension{{"InstanceId", "i-1"}}) {
					found = append(found, metric(i))
				}
			}
			return found, nil
		}}
	series, err := e.Result(4)
	return series, p.Traits(4), err
}

var expressions = [][2]string{
	{"m1 + m2", "[50 20 20 0 -]"},
	{"m1 / m2", "[1.5 - 0 - -]"},
	{"m2 + 1", "[21 - 21 - -]"},
	{"twice - m1 - 1e+1", "[20 10 -10 -10 -]"},
	{"-2^2 + 2^3^2 / (1+1) * .5", "[124 124 124 124 124]"},
	{"m1 < m2", "[0 0 1 0 -]"},
	{"m1 > 15 AND m2 > 15", "[1 0 0 0 -]"},
	{"m1 >= 30 || m1 <= 0 && m2 != 0", "[1 0 1 0 -]"},
	{"IF(m1, m2, sparse)", "[20 0 - - -]"},
	{"IF(m1 == 0, 5)", "[- - 5 5 -]"},
	{"IF(m1, m2, 5)", "[20 0 5 5 -]"},
	{"IF(1, m2, m1)", "[20 - 20 - -]"},
	{"FILL(sparse, 9)", "[9 1 9 9 7]"},
	{"FILL(sparse, m1)", "[30 1 0 0 7]"},
	{"FILL([m2, sparse], REPEAT)", "[20 20 20 20 20][- 1 1 1 7]"},
	{"FILL([m2, sparse], LINEAR)", "[20 20 20 - -][- 1 3 5 7]"},
	{"DIFF([m1, sparse])", "[- -10 -20 0 -][- - - - 6]"},
	{"DIFF_TIME(sparse)", "[- - - - 180]"},
	{"RATE(sparse) * PERIOD(sparse)", "[- - - - 2]"},
	{"RUNNING_SUM([m2, sparse])", "[20 - 40 - -][- 1 - - 8]"},
	{"SUM(METRICS())", "[50 21 20 0 7]"},
	{`METRICS("2") / 10`, "[2 - 2 - -]"},
	{"AVG([m1, m2])", "[25 10 10 0 -]"},
	{"MIN([m1, m2])", "[20 20 0 0 -]"},
	{"MAX([m1, 25])", "[30 25 25 25 25]"},
	{"DATAPOINT_COUNT(METRICS())", "[2 2 2 1 1]"},
	{"(sparse - AVG(sparse)) / STDDEV(sparse)", "[- -1 - - 1]"},
	{"m1 + MAX(empty)", "[- - - - -]"},
	{"[ABS(-sparse), CEIL(sparse/2), FLOOR(sparse/2)]", "[- 1 - - 7][- 1 - - 4][- 0 - - 3]"},
	{"[LOG10(m2*5), FLOOR(LOG(m1))]", "[2 - 2 - -][3 2 - - -]"},
	{"SORT(METRICS(), AVG, DESC, 1)", "[20 - 20 - -]"},
	{"FIRST(SORT(METRICS(), MAX, ASC))", "[- 1 - - 7]"},
	{"LAST(SLICE(METRICS(), 0, 2))", "[20 - 20 - -]"},
	{"FIRST(SLICE(METRICS(), 9))", "[- - - - -]"},
	{"TIME_SERIES(METRIC_COUNT(REMOVE_EMPTY(METRICS())))", "[3 3 3 3 3]"},
	{"[MINUTE(m1), HOUR(m1), DAY(m1), DATE(m1)]", "[58 59 0 1 2][23 23 0 0 0][7 7 1 1 1][1 1 2 2 2]"},
	{"YEAR(m1) + MONTH(m1) + DIFF(EPOCH(m1))", "[2029 2089 2089 2089 2089]"},
	{`SUM(SEARCH('{AWS/EC2,InstanceId} NOT (MetricName="NetworkIn" OR x)', 'Sum', 60))`, "[20 - 20 - -]"},

	{"m1 +", "expected a value at the end"},
	{"m1 m2", "expected an operator at 'm2'"},
	{"1.2.3", "expected a number at '1.2.3'"},
	{"m3", "no query has the ID 'm3'"},
	{"1 + e", "it depends on itself"},
	{"'a'", "the result is neither a number nor a time series"},
	{"METRICS() + METRICS()", "unsupported operand types for +"},
	{"FILL(m1)", "FILL cannot take 1 arguments"},
	{"FILL(m1, DESC)", "argument 2 of FILL has an unsupported type or value"},
	{"ANOMALY_DETECTION_BAND(m1)", "the function ANOMALY_DETECTION_BAND is unknown or not supported"},
	{"SELECT AVG(x) FROM y", "queries of Metrics Insights are not supported; use SEARCH"},
	{"SEARCH('', 'Sum')", "expected a search term at the end"},
	{"SEARCH('x', 'Sum', 0.5)", "the period of SEARCH must be a whole number of seconds"},
}

func TestExpressions(t *testing.T) {
	for _, tt := range expressions {
		series, _, err := evaluate(tt[0])
		var got string
		for _, s := range series {
			got += strings.ReplaceAll(fmt.Sprintf("%.9g", s.Values), "NaN", "-")
		}
		if err != nil {
			got = strings.TrimPrefix(err.Error(), "Error in expression 'e': ")
		}
		if got != tt[1] {
			t.Errorf("%s = %s, want %s", tt[0], got, tt[1])
		}
	}
}

func TestTraits(t *testing.T) {
	for source, want := range map[string]Traits{
		"a + b":                  {Single, 600, 0},
		"RATE(DIFF(METRICS()))":  {Array, 600, 2},
		"SUM(a)":                 {Scalar, 120, unlimited},
		"TIME_SERIES(1)":         {Single, 60, 0},
		"SEARCH('x', 'Sum', 10)": {Array, 10, 0},
	} {
		p, err := Compile([]Definition{{"e", source, 0}, {"a", "", 120}, {"b", "", 300}})
		if err != nil {
			t.Fatal(err)
		}
		if got := p.Traits(0); got != want {
			t.Errorf("%s has %+v, want %+v", source, got, want)
		}
	}
}

func TestWorkIsLimited(t *testing.T) {
	doubling := []Definition{{"e0", "TIME_SERIES(1)", 0}}
	for i := range 60 {
		doubling = append(doubling, Definition{fmt.Sprint("e", i+1), fmt.Sprintf("[e%d, e%[1]d]", i), 0})
	}
	for seconds, definitions := range map[int64][]Definition{60: doubling, 1 << 50: {{"e", "1", 1}}} {
		p, err := Compile(definitions)
		if err != nil {
			t.Fatal(err)
		}
		e := Evaluation{Program: p, To: seconds}
		if _, err := e.Result(len(definitions) - 1); !errors.Is(err, ErrTooLarge) {
			t.Errorf("%d definitions over %d seconds: %v", len(definitions), seconds, err)
		}
	}
}

func TestSearch(t *testing.T) {
	for source, want := range map[string]bool{
		`{"My App", Type, Zone}`: true, `{"My App", Type}`: false, `{Other, Type, Zone}`: false,
		`{"My App",Zone,Type}, count`: true, "COUNT": true, "couNT": false, "sdb": true, "CustomCount": true,
		"customcount": false, "sdbcustomcount1": true, "custom/count": true, `"Custom"`: false,
		`"SDBCustomCount1"`: true, "Type=micro": true, "Zone=micro": false, `Type=("a" OR "t2.micro")`: true,
		"MetricName=micro": false, "NOT Namespace=AWS": true, "zone AND app": true, "zone x": false,
		"x y OR app": true, "x (y OR app)": false, `"a\\b \(c\)"`: true,
	} {
		s, err := parseSearch(source)
		if err != nil {
			t.Fatalf("%s: %v", source, err)
		}
		if s.Matches("My App", "SDBCustomCount1", []Dimension{{"Type", "t2.micro"}, {"Zone", `a\b (c)`}}) != want {
			t.Errorf("%s matches: %t", source, !want)
		}
	}
}

// What compiles must evaluate to its declared type, and to finite values.
func FuzzExpression(f *testing.F) {
	for _, tt := range expressions {
		f.Add(tt[0])
	}
	f.Fuzz(func(t *testing.T, source string) {
		series, traits, err := evaluate(source + " ")
		if _, refused := errors.AsType[*Error](err); refused || errors.Is(err, ErrTooLarge) {
			return
		}
		if err != nil || traits.Type != Array && len(series) != 1 {
			t.Fatalf("%d series of type %d, %v", len(series), traits.Type, err)
		}
		for _, s := range series {
			if int64(len(s.Values)) != (299+traits.Period)/traits.Period || strings.Contains(fmt.Sprint(s.Values), "Inf") {
				t.Fatalf("values %v for the period %d", s.Values, traits.Period)
			}
		}
	})
}

// Each reference continues the recursion, and a stack overflow would end the process.
func TestChainIsLimited(t *testing.T) {
	chain := []Definition{{"e0", "1", 0}}
	for i := range 499 {
		chain = append(chain, Definition{fmt.Sprint("e", i+1), fmt.Sprint("e", i, strings.Repeat("+1", 1000)), 0})
	}
	if _, err := Compile(chain[:11]); err != nil {
		t.Errorf("ten long expressions: %v", err)
	}
	if _, err := Compile(chain); err == nil {
		t.Error("a chain of half a million operators compiles")
	}
}
