# A baseline: choose among the eligible nodes with equal probability.

def place(need, nodes):
    return random.choice(nodes).name
