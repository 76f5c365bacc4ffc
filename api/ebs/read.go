package ebs

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"strconv"

	"eucad/api/query"
	"eucad/store/block"
)

// A listing is what the lists answer.
type listing struct {
	Blocks        []listed `json:",omitempty"`
	ChangedBlocks []listed `json:",omitempty"`
	ExpiryTime    float64
	VolumeSize    int64 // GiB
	BlockSize     int64
	NextToken     string `json:",omitempty"`
}

type listed struct {
	BlockIndex       int64
	BlockToken       string `json:",omitempty"`
	FirstBlockToken  string `json:",omitempty"`
	SecondBlockToken string `json:",omitempty"`
}

func (o *operation) answer(l listing) *query.RESTAnswer {
	l.ExpiryTime, l.BlockSize = seconds(o.db.Now().Add(tokensLast)), block.BlockSize
	return &query.RESTAnswer{Status: http.StatusOK, JSON: l}
}

// list serves ListSnapshotBlocks: those that somebody has written.
func (o *operation) list(ctx context.Context, _ []byte) (*query.RESTAnswer, error) {
	s, err := o.open(ctx, o.snapshot)
	if err != nil {
		return nil, err
	}
	_, has, err := o.contents.Blocks(ctx, s.Content())
	if err != nil {
		return nil, told(err)
	}
	at, next, err := o.page(has)
	l := listing{VolumeSize: s.SizeGiB, NextToken: next}
	for _, n := range at {
		l.Blocks = append(l.Blocks, listed{BlockIndex: n, BlockToken: tokenOf(s.ID, n)})
	}
	return o.answer(l), err
}

// changed serves ListChangedBlocks: those in which a snapshot differs from an earlier one.
func (o *operation) changed(ctx context.Context, _ []byte) (*query.RESTAnswer, error) {
	second, err := o.open(ctx, o.snapshot)
	if err != nil {
		return nil, err
	}
	id := o.params.Get("firstSnapshotId")
	if id == "" {
		return nil, invalid("firstSnapshotId is required. To list the blocks of one snapshot, use ListSnapshotBlocks.")
	}
	first, err := o.open(ctx, id)
	if err != nil {
		return nil, err
	}
	has := [2][]byte{}
	for i, s := range []string{first.Content(), second.Content()} {
		if _, has[i], err = o.contents.Blocks(ctx, s); err != nil {
			return nil, told(err)
		}
	}
	differ, err := o.contents.Changed(ctx, first.Content(), second.Content())
	if err != nil {
		return nil, told(err)
	}
	at, next, err := o.page(differ)
	l := listing{VolumeSize: second.SizeGiB, NextToken: next}
	for _, n := range at {
		b := listed{BlockIndex: n}
		for i, token := range []*string{&b.FirstBlockToken, &b.SecondBlockToken} {
			if h := has[i]; n/8 < int64(len(h)) && h[n/8]&(1<<(n%8)) != 0 {
				*token = tokenOf([]string{first.ID, second.ID}[i], n)
			}
		}
		l.ChangedBlocks = append(l.ChangedBlocks, b)
	}
	return o.answer(l), err
}

// get serves GetSnapshotBlock.
func (o *operation) get(ctx context.Context, _ []byte) (*query.RESTAnswer, error) {
	s, err := o.open(ctx, o.snapshot)
	if err != nil {
		return nil, err
	}
	n, err := o.index(&s)
	if err != nil {
		return nil, err
	}
	if o.params.Get("blockToken") != tokenOf(s.ID, n) {
		return nil, invalid("The blockToken is invalid for block %d of %s. Get one from ListSnapshotBlocks.", n, s.ID)
	}
	key, err := o.dataKey(ctx, &s)
	if err != nil {
		return nil, err
	}
	b, err := o.contents.ReadBlock(ctx, s.Content(), n)
	if err == nil && key != nil {
		err = block.DecryptBlock(key, b, n)
	}
	if err != nil {
		return nil, told(err)
	}
	sum := sha256.Sum256(b)
	return &query.RESTAnswer{Status: http.StatusOK, Bytes: b, Header: http.Header{
		"Content-Type":             {"application/octet-stream"},
		"X-Amz-Data-Length":        {strconv.Itoa(len(b))},
		"X-Amz-Checksum":           {base64.StdEncoding.EncodeToString(sum[:])},
		"X-Amz-Checksum-Algorithm": {"SHA256"},
	}}, nil
}
