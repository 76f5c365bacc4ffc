# A lifetime-aware baseline: choose the node whose busy time the instance
# extends least, so that instances that end together share a node. Among equals,
# choose the fullest. Replay it with --lifetime-hints.

UNKNOWN = 24 * 3600  # seconds that an instance without a hint is assumed to have left
CANDIDATES = 16  # reading the instances of every node of a large cloud is slow

def remaining(instance, age):
    if instance.lifetime_hint == None:
        return UNKNOWN
    if instance.lifetime_hint < age:  # the hint was too low
        return age
    return instance.lifetime_hint - age

def place(need, nodes):
    def extension(node):
        busy = max([0] + [remaining(g, (need.time - g.launched).seconds) for g in node.guests])
        return max(remaining(need, 0) - busy, 0)

    fullest = sorted(nodes, key = lambda n: n.free_memory_mib / n.memory_mib)
    return min(fullest[:CANDIDATES], key = extension).name
