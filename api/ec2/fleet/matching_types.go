package fleet

import (
	"context"
	"slices"
	"strings"
	"sync"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/policy"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/ec2"
)

// matchingTypes lists the types among which a fleet or an Auto Scaling group with these requirements chooses.
func (s *Server) matchingTypes(
	ctx context.Context, rx store.Rx, in *wire.GetInstanceTypesFromInstanceRequirementsInput,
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
	types, err := s.selectTypes(in.InstanceRequirements, "", nodesOnce(ctx, rx))
	if err != nil {
		return nil, err
	}
	types = action.Keep(types, func(t cloud.Type) bool {
		return slices.Contains(in.ArchitectureTypes, t.Arch) &&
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

// A nodeReader reads all nodes, which few requirements need.
type nodeReader func() (place.Fleet, error)

func nodesOnce(ctx context.Context, rx store.Rx) nodeReader {
	return sync.OnceValues(func() (place.Fleet, error) { return ec2.ReadFleet(ctx, rx) })
}

// selectTypes returns the types that meet r in a zone, or in any if that is "".
func (s *Server) selectTypes(r *wire.InstanceRequirementsRequest, zone string, read nodeReader) ([]cloud.Type, error) {
	types := slices.DeleteFunc(s.Cfg.Types.All(), func(t cloud.Type) bool {
		return !meets(t, r) || t.Devices.Builtin() && !asksForGPU(r, t)
	})
	if !slices.ContainsFunc(types, func(t cloud.Type) bool { return t.Devices.Builtin() }) {
		return types, nil
	}
	nodes, err := read()
	return slices.DeleteFunc(types, func(t cloud.Type) bool { return nodes.Lacks(zone, t) }), err
}

// asksForGPU reports whether r demands accelerators, or allows t by its family. On EC2, price protection keeps other
// fleets off GPUs, but a site need not have prices.
func asksForGPU(r *wire.InstanceRequirementsRequest, t cloud.Type) bool {
	return !hasAccelerators(cloud.Type{}, r) || slices.ContainsFunc(r.AllowedInstanceTypes, func(pattern string) bool {
		return !strings.HasPrefix(pattern, "*") && policy.Match(pattern, t.Name)
	})
}
