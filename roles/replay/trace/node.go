package trace

import (
	"context"
	"encoding/csv"
	"io"
	"slices"
	"strconv"

	"eucad/store/textfile"
)

// A Node is a machine of a node list.
type Node struct {
	Name            string
	Zone            string // may be empty
	CPUs, MemoryMiB int
}

// MaxNodes limits a node list, which is held in memory.
const MaxNodes = 1_000_000

// ReadNodes reads a node list in eucad's or openb's format, which it tells apart by the header.
func ReadNodes(ctx context.Context, path string) (nodes []Node, err error) {
	err = readFile(ctx, path, func(t *text) error {
		nodes, err = readNodes(t)
		return err
	})
	if err != nil {
		return nil, err
	}
	if len(nodes) == 0 {
		return nil, textfile.Position{File: path}.Errorf("no nodes")
	}
	return nodes, nil
}

func readNodes(in *text) (nodes []Node, err error) {
	t, err := newTable(in)
	if err != nil {
		return nil, err
	}
	name, cpus, perCPU := "name", "vcpus", 1
	if slices.Contains(t.names(), "cpu_milli") {
		name, cpus, perCPU = "sn", "cpu_milli", 1000
	}
	if _, err := t.header(t.names(), []string{name, cpus, "memory_mib"}, "zone"); err != nil {
		return nil, err
	}
	lines := map[string]int{}
	err = t.each(func() error {
		n := Node{
			Name:      t.cell(name),
			Zone:      t.cell("zone"),
			CPUs:      t.whole(cpus, t.cell(cpus), perCPU, maxCPUs*perCPU) / perCPU,
			MemoryMiB: t.whole("memory_mib", t.cell("memory_mib"), 1, maxMemoryMiB),
		}
		switch {
		case n.Name == "":
			t.fail("%s is empty", name)
		case lines[n.Name] > 0:
			t.fail("node %.40q is already on line %d", n.Name, lines[n.Name])
		case len(nodes) == MaxNodes:
			t.fail("more than %d nodes", MaxNodes)
		}
		lines[n.Name], nodes = t.Line, append(nodes, n)
		return nil
	})
	return nodes, err
}

// WriteNodes writes a node list in eucad's own format.
func WriteNodes(w io.Writer, nodes []Node) error {
	rows := [][]string{{"name", "zone", "vcpus", "memory_mib"}}
	for _, n := range nodes {
		rows = append(rows, []string{n.Name, n.Zone, strconv.Itoa(n.CPUs), strconv.Itoa(n.MemoryMiB)})
	}
	return csv.NewWriter(w).WriteAll(rows)
}
