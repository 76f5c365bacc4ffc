package instance

import (
	"eucad/api/ec2/wire"
	"eucad/store/cloud"
)

// deviceQuota returns the quota that the PCI devices of i count against.
func deviceQuota(i *cloud.Instance) string {
	if i.IsSpot() {
		return cloud.QuotaSpotDevices
	}
	return cloud.QuotaDevices
}

// gpuInfo describes the GPUs of a type, or returns nil if it has none.
func gpuInfo(t cloud.Type) *wire.GpuInfo {
	if t.GPUs() == 0 {
		return nil
	}
	count, memory := int64(t.GPUs()), int64(t.GPU.MemoryMiB)
	return &wire.GpuInfo{TotalGpuMemoryInMiB: new(count * memory), Gpus: []wire.GpuDeviceInfo{{
		Name: new(t.GPU.Name), Manufacturer: new(t.GPU.Manufacturer), Count: &count, LogicalGpuCount: &count,
		GpuPartitionSize: new(1.0), Workloads: t.GPUWorkloads, MemoryInfo: &wire.GpuDeviceMemoryInfo{SizeInMiB: &memory}}}}
}
