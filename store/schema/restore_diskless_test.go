package schema

import (
	"context"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

func TestRestoreRevivesNoReusableToken(t *testing.T) {
	const valid = `SELECT id FROM join_token WHERE body ->> 'Revoked' LIKE '0001-%'`
	s := siteOfAlice(t)
	boot := func(key string) {
		s.write(func(ctx context.Context, tx store.Tx) error { return ec2.ReplaceHostKey(ctx, tx, "node/az1/n1", key) })
	}
	put(s, ec2.JoinTokens, cloud.JoinToken{ID: "kept", Node: "n1"})
	put(s, ec2.JoinTokens, cloud.JoinToken{ID: "leaked", Node: "n2"})
	boot("old")
	backup := s.backUp()
	put(s, ec2.JoinTokens, cloud.JoinToken{ID: "leaked", Node: "n2", Revoked: time.Now()})
	put(s, ec2.JoinTokens, cloud.JoinToken{ID: "newer", Node: "n3"})
	boot("new")
	generation := s.column(`SELECT identity FROM host_denied`)

	s.rewind(backup)
	s.want(valid, "kept", "newer")
	s.want(`SELECT key FROM host_key`, "new")
	s.want(`SELECT max(identity) FROM host_denied`, generation...)

	s.rewind(backup, ruin)
	s.want(valid)
}
