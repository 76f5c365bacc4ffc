package plan

// BalancersPath of the front end takes a list of balancer.Status. It ignores those of another host's nodes.
const BalancersPath = "/balancers"

// FunctionCallPath of the front end takes a balancer.Call of one of the host's nodes, and returns a balancer.Result.
const FunctionCallPath = "/balancers/call"
