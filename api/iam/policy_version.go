package iam

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"eucad/api/iam/policydoc"
	"eucad/api/iam/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

var versionActions = actions{
	"CreatePolicyVersion":     write((*server).createPolicyVersion),
	"DeletePolicyVersion":     write((*server).deletePolicyVersion),
	"GetPolicyVersion":        read((*server).getPolicyVersion),
	"ListPolicyVersions":      read((*server).listPolicyVersions),
	"SetDefaultPolicyVersion": write((*server).setDefaultPolicyVersion),
}

const (
	maxVersions    = 5
	maxManagedSize = 6144 // see policydoc.Size
)

func versionID(number int) string { return "v" + strconv.Itoa(number) }

// addVersion validates a document and appends it to the policy's versions.
func addVersion(p *iam.Policy, document string, now time.Time) error {
	if size := policydoc.Size(document); size > maxManagedSize {
		return cloud.Faultf("LimitExceeded", "Cannot exceed quota for PolicySize: %d. The policy has %d characters.",
			maxManagedSize, size)
	}
	if len(p.Versions) >= maxVersions {
		return cloud.Faultf("LimitExceeded", "A managed policy can have up to %d versions. Delete one first.",
			maxVersions)
	}
	p.Latest++
	p.Versions = append(p.Versions, iam.PolicyVersion{Number: p.Latest, Document: document, Created: now})
	return checkDocument(document)
}

// findVersion returns an index into the policy's versions.
func findVersion(p *iam.Policy, id string) (int, error) {
	i := slices.IndexFunc(p.Versions, func(v iam.PolicyVersion) bool { return versionID(v.Number) == id })
	if i >= 0 {
		return i, nil
	}
	return i, cloud.Faultf("NoSuchEntity", "Policy %s version %s does not exist.", p.ARN(), cloud.Clip(id))
}

func (*server) createPolicyVersion(
	ctx context.Context, tx store.Tx, in *wire.CreatePolicyVersionInput,
) (*wire.CreatePolicyVersionOutput, error) {
	p, err := ownPolicy(ctx, tx, *in.PolicyArn)
	if err != nil {
		return nil, err
	}
	if err := addVersion(&p, *in.PolicyDocument, tx.Now()); err != nil {
		return nil, err
	}
	if query.Val(in.SetAsDefault) {
		p.Default = p.Latest
	}
	created := listedVersion(&p, &p.Versions[len(p.Versions)-1])
	return &wire.CreatePolicyVersionOutput{PolicyVersion: &created}, iam.Policies.Put(ctx, tx, p)
}

func (*server) getPolicyVersion(
	ctx context.Context, rx store.Rx, in *wire.GetPolicyVersionInput,
) (*wire.GetPolicyVersionOutput, error) {
	p, err := targetPolicy(ctx, rx, *in.PolicyArn)
	i, missing := findVersion(&p, *in.VersionId)
	if err := cmp.Or(err, missing); err != nil {
		return nil, err
	}
	return &wire.GetPolicyVersionOutput{PolicyVersion: new(wireVersion(&p, &p.Versions[i]))}, nil
}

func (*server) listPolicyVersions(
	ctx context.Context, rx store.Rx, in *wire.ListPolicyVersionsInput,
) (*wire.ListPolicyVersionsOutput, error) {
	managed, err := targetPolicy(ctx, rx, *in.PolicyArn)
	if err != nil {
		return nil, err
	}
	newestFirst := func(v *iam.PolicyVersion) string { return fmt.Sprintf("%016x", ^uint64(v.Number)) }
	page, err := service.PageOf(ctx, managed.Versions, newestFirst)
	versions := service.Convert(page, func(v *iam.PolicyVersion) wire.PolicyVersion { return listedVersion(&managed, v) })
	return &wire.ListPolicyVersionsOutput{Versions: versions}, err
}

func (*server) setDefaultPolicyVersion(
	ctx context.Context, tx store.Tx, in *wire.SetDefaultPolicyVersionInput,
) (*wire.SetDefaultPolicyVersionOutput, error) {
	p, err := ownPolicy(ctx, tx, *in.PolicyArn)
	i, missing := findVersion(&p, *in.VersionId)
	if err := cmp.Or(err, missing); err != nil {
		return nil, err
	}
	p.Default = p.Versions[i].Number
	return nil, iam.Policies.Put(ctx, tx, p)
}

func (*server) deletePolicyVersion(
	ctx context.Context, tx store.Tx, in *wire.DeletePolicyVersionInput,
) (*wire.DeletePolicyVersionOutput, error) {
	p, err := ownPolicy(ctx, tx, *in.PolicyArn)
	i, missing := findVersion(&p, *in.VersionId)
	if err := cmp.Or(err, missing); err != nil {
		return nil, err
	}
	if p.Versions[i].Number == p.Default {
		return nil, cloud.Faultf("DeleteConflict", "Cannot delete the default version of a policy.")
	}
	p.Versions = slices.Delete(p.Versions, i, i+1)
	return nil, iam.Policies.Put(ctx, tx, p)
}

func listedVersion(p *iam.Policy, v *iam.PolicyVersion) wire.PolicyVersion {
	return wire.PolicyVersion{VersionId: new(versionID(v.Number)), IsDefaultVersion: new(v.Number == p.Default),
		CreateDate: &v.Created}
}

func wireVersion(p *iam.Policy, v *iam.PolicyVersion) wire.PolicyVersion {
	out := listedVersion(p, v)
	out.Document = encodeDocument(v.Text())
	return out
}
