package secretsmanager

import (
	"context"
	"strings"

	"eucad/api/protocol"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	sm "eucad/store/module/secretsmanager"
)

const (
	namePattern  = `[\w/+=.@!-]+`
	suffixLength = 6 // it keeps a policy for a deleted secret from applying to a new one of the same name
	anySuffix    = "-??????"
)

var errInvalidName error = &cloud.Fault{Code: "ValidationException",
	Msg: "Invalid name. Must be a valid name containing alphanumeric characters, or any of the following: -/_+=.@!"}

// partialARN returns the ARN of a secret without its random suffix.
func (s *server) partialARN(account, name string) string {
	return "arn:aws:secretsmanager:" + s.Site.Region + ":" + account + ":secret:" + name
}

// find resolves a name, an ARN or a partial ARN. If there is no such secret, it returns a stand-in to authorize on.
func (s *server) find(ctx context.Context, rx store.Rx, id string) (secret *sm.Secret, exists bool, err error) {
	if !protocol.Matches(`(arn:aws:secretsmanager:[\w-]+:\d{12}:secret:)?`+namePattern, id) {
		return nil, false, errInvalidName
	}
	if !strings.Contains(id, ":") {
		return s.findByName(ctx, rx, service.Account(ctx), id)
	}
	a := arn.Parse(id)
	account, name := a.Account, strings.TrimPrefix(a.Resource, "secret:")
	// As on AWS, whatever looks like a suffix is one.
	if id == s.partialARN(account, name) && !protocol.Matches(`.+-[[:alnum:]]{6}`, name) {
		return s.findByName(ctx, rx, account, name)
	}
	if secret, exists, err = sm.Find(ctx, rx, id); !exists {
		secret = &sm.Secret{ARN: id, AccountID: account, Name: name}
	}
	return secret, exists, err
}

func (s *server) findByName(ctx context.Context, rx store.Rx, account, name string) (*sm.Secret, bool, error) {
	secret, exists, err := sm.FindByName(ctx, rx, account, name)
	if !exists {
		secret = &sm.Secret{ARN: s.partialARN(account, name) + anySuffix, AccountID: account, Name: name}
	}
	return secret, exists, err
}
