package channel

import "testing"

func FuzzSplitPiece(f *testing.F) {
	f.Add(append(Piece{End: Cursor{"000000010000000000000002", 8192, 7}, Bytes: 100}.Line(), "sealed"...))
	f.Add([]byte(`{"Bytes":-1}`))
	f.Fuzz(func(t *testing.T, whole []byte) {
		p, rest, err := SplitPiece(whole)
		if err == nil && (p.Bytes < 0 || p.Bytes > MaxPiece || p.End.Offset-p.Bytes < 0 || len(rest) > len(whole)) {
			t.Errorf("SplitPiece(%q) = %+v", whole, p)
		}
	})
}
