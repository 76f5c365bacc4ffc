package fleet

import (
	"context"
	"slices"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

// matchingTypes lists the types among which a fleet or an Auto Scaling group with these requirements chooses.
func (s *Server) matchingTypes(
	ctx context.Context, in *wire.GetInstanceTypesFromInstanceRequirementsInput,
) (*wire.GetInstanceTypesFromInstanceRequirementsOutput, error) {
	switch {
	case len(in.ArchitectureTypes) == 0:
		return nil, action.Missing("ArchitectureType")
	case len(in.VirtualizationTypes) == 0:
		return nil, action.Missing("VirtualizationType")
	case in.Context != nil:
		return nil, action.Unsupported("Context")
	}
	for _, arch := range in.ArchitectureTypes {
		if err := oneOf("architectureType", &arch, "i386", "x86_64", "arm64", "x86_64_mac", "arm64_mac"); err != nil {
			return nil, err
		}
	}
	for _, kind := range in.VirtualizationTypes {
		if err := oneOf("virtualizationType", &kind, "hvm", "paravirtual"); err != nil {
			return nil, err
		}
	}
	if err := checkRequirements(in.InstanceRequirements); err != nil {
		return nil, err
	}
	types := action.Keep(s.Cfg.Types.All(), func(t cloud.Type) bool {
		return slices.Contains(in.ArchitectureTypes, t.Arch) && meets(t, in.InstanceRequirements) &&
			(slices.Contains(in.VirtualizationTypes, "hvm") || t.RunsOn(cloud.Xen) == nil)
	})
	page, next, err := query.Page(ctx, types, func(t cloud.Type) string { return t.Name }, in.MaxResults, in.NextToken,
		query.Limit{Min: 1, Max: 1000})
	out := &wire.GetInstanceTypesFromInstanceRequirementsOutput{NextToken: next}
	for _, t := range page {
		out.InstanceTypes = append(out.InstanceTypes, wire.InstanceTypeInfoFromInstanceRequirements{InstanceType: &t.Name})
	}
	return out, err
}
