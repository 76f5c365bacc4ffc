package cloudformation

import (
	"context"
	"encoding/json"
	"fmt"

	"eucad/api/cloudformation/resource"
	"eucad/api/cloudformation/template"
	"eucad/store"
	cfn "eucad/store/module/cloudformation"
)

// urlSuffix is AWS::URLSuffix. Templates also use it in service principals, so it cannot be the site's domain.
const urlSuffix = "amazonaws.com"

// A version is all that is needed to bind a template again.
type version struct {
	id string

	Body     []byte
	Includes map[string][]byte `json:",omitempty"`
	Settings cfn.Settings

	// Given has the parameters as the request had them, and Values as the template sees them.
	Given, Values map[string]string `json:",omitempty"`
	Hidden        map[string]bool   `json:",omitempty"` // a parent stack has put secrets into these

	// Lookups are the dynamic references and imports that the stack used when it reached this version. A rollback
	// uses these values.
	Lookups map[string]string `json:",omitempty"`
}

func seal(rx store.Rx, id string, v any) ([]byte, error) {
	b, err := json.Marshal(v)
	return rx.Seal(b, cfn.SealLabel(id)), err
}

func unseal(rx store.Rx, id string, sealed []byte, v any) error {
	b, err := rx.Unseal(sealed, cfn.SealLabel(id))
	if err == nil {
		err = resource.Unmarshal(b, v)
	}
	if err != nil {
		return fmt.Errorf("decrypt %s: %w", id, err)
	}
	return nil
}

// loadVersion returns nil for the ID "".
func loadVersion(ctx context.Context, rx store.Rx, id string) (*version, error) {
	if id == "" {
		return nil, nil
	}
	row, ok, err := cfn.Versions.Find(ctx, rx, id)
	if err != nil {
		return nil, err
	}
	if !ok {
		return nil, fmt.Errorf("the template %s is missing", id)
	}
	v := &version{id: id}
	return v, unseal(rx, id, row.Sealed, v)
}

func (v *version) save(ctx context.Context, tx store.Tx, st *cfn.Stack) error {
	sealed, err := seal(tx.Rx, v.id, v)
	if err != nil {
		return err
	}
	return cfn.Versions.Put(ctx, tx, cfn.Version{ID: v.id, AccountID: st.AccountID, StackID: st.ID, Sealed: sealed})
}

// latestVersion returns the ID of the version that a stack's settings show.
func latestVersion(st *cfn.Stack) string {
	switch st.Status {
	case cfn.UpdateRollbackInProgress, cfn.UpdateRollbackFailed, cfn.UpdateRollbackCleanup:
		return st.Current
	}
	if st.Target == "" {
		return st.Current
	}
	return st.Target
}

// scope returns what a stored version is bound with.
func (s *server) scope(st *cfn.Stack, v *version) template.Scope {
	return template.Scope{Parameters: v.Values, Hidden: v.Hidden, SkipRules: true, AccountID: st.AccountID,
		Region: s.Site.Region, StackID: st.ID, StackName: st.Name, URLSuffix: urlSuffix,
		NotificationARNs: v.Settings.NotificationARNs,
		Include:          func(location string) ([]byte, error) { return v.Includes[location], nil }}
}

func (s *server) bind(st *cfn.Stack, v *version) (*template.Template, error) {
	doc, err := template.Parse(v.Body)
	if err != nil {
		return nil, err
	}
	return doc.Bind(s.scope(st, v))
}
