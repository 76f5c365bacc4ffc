package fleet

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/policy"
	"eucad/api/query"
	"eucad/store/cloud"
)

// maxPatterns is EC2's limit of AllowedInstanceTypes and of ExcludedInstanceTypes.
const maxPatterns = 400

// checkRequirements refuses the attributes that eucad does not know of its instance types.
func checkRequirements(r *wire.InstanceRequirementsRequest) error {
	if r == nil {
		return nil
	}
	rest := *r
	rest.RequireHibernateSupport = nil
	rest.VCpuCount, rest.MemoryMiB, rest.MemoryGiBPerVCpu = nil, nil, nil
	rest.AllowedInstanceTypes, rest.ExcludedInstanceTypes, rest.InstanceGenerations = nil, nil, nil
	rest.BareMetal, rest.BurstablePerformance, rest.LocalStorage = nil, nil, nil
	rest.AcceleratorCount, rest.NetworkInterfaceCount, rest.TotalLocalStorageGB = nil, nil, nil
	rest.AcceleratorTypes, rest.AcceleratorManufacturers, rest.AcceleratorNames = nil, nil, nil
	rest.AcceleratorTotalMemoryMiB = nil
	for field, v := range reflect.ValueOf(rest).Fields() {
		if !v.IsZero() && !(v.Type() == reflect.TypeFor[*bool]() && !v.Elem().Bool()) {
			return action.Unsupported("InstanceRequirements." + field.Name)
		}
	}
	patterns := slices.Concat(r.AllowedInstanceTypes, r.ExcludedInstanceTypes)
	switch {
	case r.VCpuCount == nil || r.MemoryMiB == nil:
		return invalidConfig("InstanceRequirements needs VCpuCount and MemoryMiB.")
	case len(r.AllowedInstanceTypes) > 0 && len(r.ExcludedInstanceTypes) > 0:
		return invalidConfig("Specify either AllowedInstanceTypes or ExcludedInstanceTypes, not both.")
	case len(patterns) > maxPatterns || slices.ContainsFunc(patterns, func(p string) bool { return len(p) > 30 }):
		return invalidConfig("InstanceRequirements can list at most 400 instance types of at most 30 characters.")
	}
	for n := range r.InstanceGenerations {
		if err := oneOf("instanceGenerations", &r.InstanceGenerations[n], "current", "previous"); err != nil {
			return err
		}
	}
	for n := range r.AcceleratorTypes {
		if err := oneOf("acceleratorTypes", &r.AcceleratorTypes[n], "gpu", "fpga", "inference", "media"); err != nil {
			return err
		}
	}
	choices := []string{"included", "excluded", "required"}
	return cmp.Or(oneOf("bareMetal", r.BareMetal, choices...), oneOf("localStorage", r.LocalStorage, choices...),
		oneOf("burstablePerformance", r.BurstablePerformance, choices...))
}

// meets reports whether an instance type has the attributes of r.
func meets(t cloud.Type, r *wire.InstanceRequirementsRequest) bool {
	listed := func(patterns []string) bool {
		return slices.ContainsFunc(patterns, func(p string) bool { return policy.Match(p, t.Name) })
	}
	allows := func(choice *string, byDefault string, has bool) bool {
		v := cmp.Or(query.Val(choice), byDefault)
		return v == "included" || has == (v == "required")
	}
	generation, ratio := "previous", query.Val(r.MemoryGiBPerVCpu)
	if t.Current {
		generation = "current"
	}
	nics := query.Val(r.NetworkInterfaceCount)
	storage, total := query.Val(r.TotalLocalStorageGB), 0.0
	for _, size := range t.DisksGiB {
		total += float64(size)
	}
	return within(int64(t.CPUs), r.VCpuCount.Min, r.VCpuCount.Max) && hasAccelerators(t, r) &&
		within(int64(t.MaxInterfaces()), nics.Min, nics.Max) && within(total, storage.Min, storage.Max) &&
		within(int64(t.MemoryMiB), r.MemoryMiB.Min, r.MemoryMiB.Max) &&
		within(float64(t.MemoryMiB)/1024/float64(t.CPUs), ratio.Min, ratio.Max) &&
		allows(r.BurstablePerformance, "excluded", t.Burstable) && allows(r.BareMetal, "excluded", false) &&
		allows(r.LocalStorage, "included", len(t.DisksGiB) > 0) &&
		(!query.Val(r.RequireHibernateSupport) || t.Hibernates()) &&
		(len(r.InstanceGenerations) == 0 || slices.Contains(r.InstanceGenerations, generation)) &&
		(len(r.AllowedInstanceTypes) == 0 || listed(r.AllowedInstanceTypes)) && !listed(r.ExcludedInstanceTypes)
}

// hasAccelerators is the part of meets for accelerators. Of a type's devices, only GPUs count as such.
func hasAccelerators(t cloud.Type, r *wire.InstanceRequirementsRequest) bool {
	among := func(wanted []string, name string) bool { // GpuInfo's "Radeon Pro V520" is radeon-pro-v520 here
		return len(wanted) == 0 ||
			t.GPUs() > 0 && slices.Contains(wanted, strings.ReplaceAll(strings.ToLower(name), " ", "-"))
	}
	count, memory := query.Val(r.AcceleratorCount), query.Val(r.AcceleratorTotalMemoryMiB)
	return within(int64(t.GPUs()), count.Min, count.Max) &&
		within(int64(t.GPUs()*t.GPU.MemoryMiB), memory.Min, memory.Max) && among(r.AcceleratorTypes, "gpu") &&
		among(r.AcceleratorManufacturers, t.GPU.Manufacturer) && among(r.AcceleratorNames, t.GPU.Name)
}

func within[T cmp.Ordered](v T, lo, hi *T) bool {
	return (lo == nil || v >= *lo) && (hi == nil || v <= *hi)
}
