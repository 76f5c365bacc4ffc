package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// metricsFile defines all metrics. It is read as source, because a running host shows only those that it has used.
const metricsFile = "store/base/metric/metric.go"

const metricsIntroduction = `# Metrics

Each host serves the Prometheus metrics of its roles at ~/metrics~ on its ~--metrics~ address, together with the
standard ~go_*~ and ~process_*~ metrics. ~eucad metrics~ prints them. [Monitoring](../operate/monitoring.md) describes
the setup.

The ~eucad_sla_*~ gauges report [service levels](../operate/usage.md#service-levels) for the current hour and the 23
before it. They are refreshed at most once a minute, and are absent while the file of targets is invalid. Ratios are
from 0 to 1.

| Metric | Type | Labels | Description |
| --- | --- | --- | --- |
`

// metricsPage has a row for each call of the form counter(NAME, HELP, LABEL…).
func metricsPage() (string, error) {
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, root+metricsFile, nil, 0)
	if err != nil {
		return "", err
	}
	var rows []string
	for node := range ast.Preorder(file) {
		call, ok := node.(*ast.CallExpr)
		if !ok {
			continue
		}
		kind := types.ExprString(call.Fun)
		if kind != "counter" && kind != "gauge" && kind != "histogram" {
			continue
		}
		var args []string
		for _, arg := range call.Args {
			v, err := types.Eval(fset, nil, token.NoPos, types.ExprString(arg))
			if err != nil || v.Value == nil {
				return "", fmt.Errorf("%s: define a metric with string literals", fset.Position(arg.Pos()))
			}
			args = append(args, constant.StringVal(v.Value))
		}
		rows = append(rows, fmt.Sprintf("| `eucad_%s` | %s | %s | %s |\n", args[0], kind,
			cmp.Or(strings.Join(args[2:], ", "), "-"), escape(args[1])))
	}
	slices.Sort(rows)
	return strings.ReplaceAll(metricsIntroduction, "~", "`") + strings.Join(rows, ""), nil
}
