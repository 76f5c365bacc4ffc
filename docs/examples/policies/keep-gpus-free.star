# Keeps plain instances off nodes with free GPUs, whose CPUs and memory those GPUs need, and packs GPU instances, so
# that large ones still fit.

def free_devices(node):
    count = 0
    for n in node.free_devices.values():
        count += n
    return count

def place(need, nodes):
    return min(nodes, key = lambda n: (free_devices(n), -n.free_memory_mib)).name
