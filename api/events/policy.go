package events

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"

	"eucad/api/events/wire"
	"eucad/api/iam/policydoc"
	"eucad/api/messaging"
	"eucad/api/policy"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
)

const maxPolicyBytes = 10240

type object = map[string]any

func (s *server) putPermission(
	ctx context.Context, tx store.Tx, in *wire.PutPermissionInput,
) (*wire.PutPermissionOutput, error) {
	b, err := s.findOwnBus(ctx, tx.Rx, in.EventBusName)
	switch {
	case err != nil:
	case b.missing != nil:
		err = b.missing
	case in.Policy != nil && in.StatementId != nil && service.IsInternal(ctx):
		err = s.mergeStatement(ctx, tx.Rx, b, *in.StatementId, *in.Policy)
	case in.Policy != nil && (in.Action != nil || in.Principal != nil || in.StatementId != nil || in.Condition != nil):
		err = invalid("Policy cannot be combined with Action, Principal, StatementId or Condition.")
	case in.Policy != nil:
		err = s.setPolicy(ctx, tx.Rx, b, *in.Policy)
	case in.Action == nil || in.Principal == nil || in.StatementId == nil:
		err = invalid("Parameter(s) Action, Principal and StatementId, or Policy, must be specified.")
	case *in.Action != "events:PutEvents":
		err = invalid("Provided value in parameter 'action' is not supported.")
	default:
		statement := object{"Sid": *in.StatementId, "Effect": "Allow", "Principal": "*", "Action": *in.Action,
			"Resource": b.ARN}
		if *in.Principal != "*" {
			statement["Principal"] = object{"AWS": cloud.RootARN(*in.Principal)}
		}
		if c := in.Condition; c != nil {
			statement["Condition"] = object{*c.Type: object{*c.Key: *c.Value}}
		}
		err = b.replaceStatement(*in.StatementId, statement)
	}
	if err != nil {
		return nil, err
	}
	return nil, b.save(ctx, tx)
}

func (s *server) removePermission(
	ctx context.Context, tx store.Tx, in *wire.RemovePermissionInput,
) (*wire.RemovePermissionOutput, error) {
	b, err := s.findOwnBus(ctx, tx.Rx, in.EventBusName)
	switch {
	case err != nil:
	case b.missing != nil:
		err = b.missing
	case query.Val(in.RemoveAllPermissions):
		b.Policy, b.Bindings = "", nil
	case in.StatementId == nil:
		err = invalid("Parameter(s) StatementId or RemoveAllPermissions must be specified.")
	default:
		err = b.replaceStatement(*in.StatementId, nil)
	}
	if err != nil {
		return nil, err
	}
	return nil, b.save(ctx, tx)
}

func parsePolicy(text string) (*policy.Policy, error) {
	if len(text) > maxPolicyBytes {
		return nil, cloud.Faultf("PolicyLengthExceededException", "Maximum policy size of %d bytes exceeded.",
			maxPolicyBytes)
	}
	p, err := policydoc.Resource(text)
	if err != nil {
		return nil, invalid("The policy is not valid: %v", err)
	}
	return p, nil
}

func (s *server) setPolicy(ctx context.Context, rx store.Rx, b *bus, text string) error {
	p, err := parsePolicy(text)
	if err != nil {
		return err
	}
	bindings, missing, err := s.Directory.Bind(ctx, rx, p)
	if missing != "" {
		return invalid("The policy contains an invalid principal: %s", missing)
	}
	b.Policy, b.Bindings = text, bindings
	return err
}

// mergeStatement adds or replaces the only statement of a policy. A stack's resources do so in parallel, and would
// lose each other's statements if they replaced the whole policy.
func (s *server) mergeStatement(ctx context.Context, rx store.Rx, b *bus, id, text string) error {
	var doc struct{ Statement []object }
	if json.Unmarshal([]byte(text), &doc) != nil || len(doc.Statement) != 1 || doc.Statement[0]["Sid"] != id {
		return invalid("The policy must have one statement, whose Sid is the StatementId.")
	}
	own := bus{}
	if err := s.setPolicy(ctx, rx, &own, text); err != nil {
		return err
	}
	if b.Bindings = maps.Clone(b.Bindings); b.Bindings == nil {
		b.Bindings = map[string]string{}
	}
	maps.Copy(b.Bindings, own.Bindings)
	return b.replaceStatement(id, doc.Statement[0])
}

// replaceStatement adds or replaces a statement, or removes it for nil. The others keep their bindings.
func (b *bus) replaceStatement(id string, statement object) error {
	doc := object{}
	if err := json.Unmarshal([]byte(cmp.Or(b.Policy, `{"Version":"2012-10-17","Statement":[]}`)), &doc); err != nil {
		return err
	}
	all, ok := doc["Statement"].([]any)
	if !ok {
		all = []any{doc["Statement"]}
	}
	rest := slices.DeleteFunc(all, func(v any) bool { return v.(object)["Sid"] == id })
	switch {
	case statement != nil:
		rest = append(rest, statement)
	case len(rest) == len(all):
		return cloud.Faultf(notFound, "Statement with the provided id does not exist.")
	case len(rest) == 0:
		b.Policy, b.Bindings = "", nil
		return nil
	}
	doc["Statement"] = rest
	b.Policy = messaging.JSON(doc)
	_, err := parsePolicy(b.Policy)
	return err
}
