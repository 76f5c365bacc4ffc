package channel

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"eucad/hyper/control"
)

const maxAnswer = 16 << 10

// Call sends a request to a supervisor, and decodes its answer unless out is nil.
func Call(ctx context.Context, rt http.RoundTripper, path string, in, out any) error {
	answer, err := post(ctx, rt, path, in, maxAnswer)
	if err != nil || out == nil {
		return err
	}
	return json.Unmarshal(answer, out)
}

// FetchPiece waits for the next piece of the log, and returns it with its first line decoded.
func FetchPiece(ctx context.Context, rt http.RoundTripper, after Cursor) (Piece, []byte, error) {
	whole, err := post(ctx, rt, LogPath, LogRequest{after}, MaxPiece)
	if err != nil {
		return Piece{}, nil, err
	}
	p, _, err := SplitPiece(whole)
	return p, whole, err
}

// SplitPiece decodes the first line of a piece, and returns the rest.
func SplitPiece(whole []byte) (p Piece, rest []byte, _ error) {
	line, rest, _ := bytes.Cut(whole, []byte("\n"))
	if err := json.Unmarshal(line[:min(len(line), maxAnswer)], &p); err != nil {
		return p, nil, fmt.Errorf("a piece of the log is damaged: %w", err)
	}
	if p.Bytes < 0 || p.Bytes > MaxPiece || p.End.Offset < p.Bytes {
		return p, nil, fmt.Errorf("a piece of the log has the impossible size %d", p.Bytes)
	}
	return p, rest, nil
}

func post(ctx context.Context, rt http.RoundTripper, path string, in any, limit int64) ([]byte, error) {
	request, err := json.Marshal(in)
	if err != nil {
		return nil, err
	}
	body, err := control.Post(ctx, rt, path, bytes.NewReader(request))
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(http.MaxBytesReader(nil, body, limit))
}
