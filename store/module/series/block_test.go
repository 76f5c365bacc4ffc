package series

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"math"
	"reflect"
	"testing"
)

func exampleBlock() (b block) {
	for i, v := range []float64{0.1, 0.1, 0.1, 17.25, -3} {
		b.column("plain", "").add(1_800_000_000+60*int64(i), Value(v))
	}
	for _, v := range []float64{0.1, 0.2, 1234} {
		b.column("spread", "Seconds").add(60, Value(v))
	}
	b.column("spread", "Seconds").add(61, Stats{Count: 2.5, Sum: 9, Min: 1e-30, Max: 8})
	return b
}

// Chunks stay for 15 months, so later releases must read these bytes.
func TestStoredFormat(t *testing.T) {
	stored, _ := hex.DecodeString(
		"0105706c61696e044e6f6e651b0580c8ceb40d780002000400020003000402140001e61ad11f000406737072656164075365636f6e64" +
			"73380278020805013c0900010d9a9999999999b93fa0c2ebfe4b48b43900a4139313000101" +
			"eec001b9bf0100018cd404c801d614000200010002")
	if got, err := decodeBlock(stored, ""); err != nil || !reflect.DeepEqual(got, exampleBlock()) {
		t.Errorf("decoded %v, %v; the encoding is now %x", got, err, exampleBlock().encode())
	}
}

func FuzzBlock(f *testing.F) {
	f.Add(exampleBlock().encode())
	f.Add([]byte(encoder{}.text("1").text("AWS/EC2").dimensions(nil).bytes(exampleBlock().encode())))
	resource := NewResource("1", "AWS/EC2")
	l := newLog(resource.id.shard())
	l.add(resource, 60, []Measure{{"single", "Count", Value(0.5)}})
	l.add(resource, 60, []Measure{{"spread", "Count", Stats{Count: 2, Sum: 3, Min: 1, Max: 2}}})
	l.freeze(2)
	f.Add(append([]byte(encoder{}.count(offsetBias)), l.data...))
	f.Fuzz(func(t *testing.T, data []byte) {
		decodeLabels(data)
		var j journalReader // it must not panic
		_, _ = j.readBlocks(1, data), j.readLog(2, resource.id.shard(), data)
		for _, l := range j.logs {
			for id := range l.index {
				l.addPoints(nil, id, "", 0)
			}
		}
		b, err := decodeBlock(data, "")
		if err != nil {
			return
		}
		encoded := b.encode()
		if again, err := decodeBlock(encoded, ""); err != nil || !bytes.Equal(again.encode(), encoded) {
			t.Fatalf("%v became %v, %v", b, again, err)
		}
	})
}

func FuzzFloats(f *testing.F) {
	f.Add(0.1, 0.30000000000000004, 1e18)
	f.Add(math.Copysign(0, -1), math.Pi, MaxValue)
	f.Fuzz(func(t *testing.T, a, b, c float64) {
		values := []float64{a, a, b, c, a + b}
		d := decoder{rest: encoder{}.floats(values)}
		got, _ := binary.Append(nil, binary.BigEndian, d.floats(len(values)))
		if want, _ := binary.Append(nil, binary.BigEndian, values); !bytes.Equal(got, want) || d.err != nil || d.more() {
			t.Fatalf("%x became %x, %v", want, got, d.err)
		}
	})
}
