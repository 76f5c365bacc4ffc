package trace

// readOpenb reads a pod list of Alibaba's cluster-trace-gpu-v2023. A pod lives from its creation to its deletion,
// whether or not the original cluster scheduled it.
func readOpenb(in *text, r *Reader) error {
	t, err := newTable(in, r)
	if err != nil {
		return err
	}
	required := []string{"name", "cpu_milli", "memory_mib", "qos", "creation_time", "deletion_time"}
	if r.gpus {
		required = append(required, "num_gpu")
	}
	if _, err := t.header(t.names(), required, "num_gpu", "gpu_milli", "gpu_spec"); err != nil {
		return err
	}
	return t.each(func() error {
		vm := VM{
			ID:        t.cell("name"),
			Arrival:   t.time("creation_time", t.cell("creation_time")),
			CPUs:      (t.whole("cpu_milli", t.cell("cpu_milli"), 0, maxCPUs*1000) + 999) / 1000,
			MemoryMiB: t.whole("memory_mib", t.cell("memory_mib"), 0, maxMemoryMiB),
			Spot:      t.cell("qos") == "BE",
		}
		vm.Lifetime = t.until(vm.Arrival, "deletion_time", t.cell("deletion_time"))
		if vm.CPUs == 0 {
			vm.CPUs = 1
			r.note(t.Line, "pods that request no CPU get 1 vCPU")
		}
		if vm.MemoryMiB == 0 {
			vm.MemoryMiB = vm.CPUs * defaultMiBPerCPU
			r.note(t.Line, "pods that request no memory get 1 GiB per vCPU")
		}
		if r.gpus {
			vm.GPUs = t.podGPUs(r)
		} else if gpus := t.cell("num_gpu"); gpus != "" && gpus != "0" {
			r.note(t.Line, "pods whose GPUs are ignored")
		}
		return r.add(vm, t.Line)
	})
}
