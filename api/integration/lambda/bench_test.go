package lambda

import (
	"fmt"
	"sync/atomic"
	"testing"

	"eucad/api/service/loadtest"
	"eucad/api/service/servicetest"
)

// BenchmarkIdleFunctions measures the heap and stacks that each of 10,000 functions adds to a simulator. Each has its
// own code, and has been looked up for a call.
func BenchmarkIdleFunctions(b *testing.B) {
	const functions, clients, goalBytes = 10_000, 16, 1 << 10
	s := &site{Site: servicetest.New(b)}
	s.role = addRole(s.Root, "run", "lambda.amazonaws.com")
	var made atomic.Int64
	add := func(each int) {
		loadtest.AtOnce(clients, func() {
			for range each {
				name := fmt.Sprint("f", made.Add(1))
				s.send(s.newFunction(name)).OK()
				dryRun(s.Root, name).OK()
			}
		})
	}
	add(1) // prepares statements
	before := loadtest.LiveMemory()
	for b.Loop() {
		add(functions / clients)
	}
	each := (loadtest.LiveMemory() - before) / float64(b.N*functions)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(each, "B/function")
	b.ReportMetric(each/goalBytes, "x-KiB")
}
