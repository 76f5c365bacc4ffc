package trace

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"

	"eucad/store/base/inert"
	"eucad/store/base/textfile"
	"eucad/store/cloud"
)

// A Node is a machine of a node list.
type Node struct {
	Name            string
	Zone            string // may be empty
	CPUs, MemoryMiB int
	GPUs            cloud.Devices
}

// MaxNodes limits a node list, which is held in memory.
const MaxNodes = 1_000_000

// A NodeList is the content of a file of nodes.
type NodeList struct {
	Nodes  []Node
	Notes  []string // what was skipped; show them to the user
	SHA256 []byte
}

// ReadNodes reads a node list in eucad's or openb's format, which it tells apart by the header.
func ReadNodes(ctx context.Context, path string, options ...Option) (_ NodeList, err error) {
	var nodes []Node
	r := newReader(options)
	err = fromText(func(t *text, r *Reader) error {
		nodes, err = readNodes(t, r)
		return err
	})(ctx, path, r)
	if err != nil {
		return NodeList{}, err
	}
	if len(nodes) == 0 {
		err = textfile.Position{File: path}.Errorf("no nodes")
	}
	return NodeList{nodes, r.Notes(), r.SHA256}, err
}

func readNodes(in *text, r *Reader) (nodes []Node, err error) {
	t, err := newTable(in, r)
	if err != nil {
		return nil, err
	}
	name, cpus, perCPU := "name", "vcpus", 1
	if slices.Contains(t.names(), "cpu_milli") {
		name, cpus, perCPU = "sn", "cpu_milli", 1000
	}
	required, optional := []string{name, cpus, "memory_mib"}, []string{"zone"}
	if r.gpus {
		required, optional = append(required, "gpu"), append(optional, "model")
	}
	unused, err := t.header(t.names(), required, optional...)
	if err != nil {
		return nil, err
	}
	r.noteColumns(unused)
	var sum Node
	endsWithSum := false
	lines := map[string]int{}
	err = t.each(func() error {
		n := Node{
			Name:      t.cell(name),
			Zone:      t.cell("zone"),
			CPUs:      t.whole(cpus, t.cell(cpus), perCPU, maxCPUs*perCPU) / perCPU,
			MemoryMiB: t.whole("memory_mib", t.cell("memory_mib"), 1, maxMemoryMiB),
		}
		if r.gpus {
			n.GPUs = t.nodeGPUs()
		}
		switch {
		case n.Name == "":
			t.fail("%s is empty", name)
		case lines[n.Name] > 0:
			t.fail("node %.40q is already on line %d", n.Name, lines[n.Name])
		case len(nodes) == MaxNodes:
			t.fail("more than %d nodes", MaxNodes)
		}
		endsWithSum = len(nodes) > 1 && n.CPUs == sum.CPUs && n.MemoryMiB == sum.MemoryMiB
		sum.CPUs, sum.MemoryMiB = sum.CPUs+n.CPUs, sum.MemoryMiB+n.MemoryMiB
		lines[n.Name], nodes = t.Line, append(nodes, n)
		return nil
	})
	if endsWithSum { // under a label in any language
		r.note(0, fmt.Sprintf("node %.40q is as large as all others together; delete it if it is a row of totals",
			nodes[len(nodes)-1].Name))
	}
	return nodes, err
}

// WriteNodes writes a node list in eucad's own format.
func WriteNodes(w io.Writer, nodes []Node) error {
	out := bufio.NewWriter(w) // which keeps its first error
	out.WriteString("name,zone,vcpus,memory_mib\n")
	for _, n := range nodes {
		out.WriteString(inert.CSV([]string{n.Name, n.Zone, strconv.Itoa(n.CPUs), strconv.Itoa(n.MemoryMiB)}))
	}
	return out.Flush()
}
