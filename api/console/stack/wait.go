package stack

import (
	"strings"

	"eucad/api/cloudformation/wire"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	ec2 "eucad/api/ec2/wire"
	"eucad/api/query"
)

// maxWaits is how many waiting resources a page explains, and how many users it names for each.
const maxWaits = 10

// Waits says which resources hold up a stack's operation, and why. It is nil if none does.
func Waits(r *page.Request, s *wire.Stack) ui.Component {
	if !strings.HasSuffix(*s.StackStatus, "_IN_PROGRESS") {
		return nil
	}
	n, seen, waiting := ui.Notice{Tone: ui.Warning, Title: "The stack is waiting"}, map[string]bool{}, 0
	for e := range history(r, *s.StackId) {
		if e.startsOperation() || waiting == maxWaits {
			break
		}
		name := query.Val(e.LogicalResourceId)
		reason, waits := strings.CutPrefix(e.reason(), "Waiting: ")
		if waits && !seen[name] { // only a resource's latest event counts
			waiting++
			n.Items = append(n.Items, e.causes(r, reason)...)
		}
		seen[name] = true
	}
	if n.Items == nil {
		return nil
	}
	return n
}

// causes returns the reason of a wait. For a security group that is in use, it names the instances instead, because
// EC2's error has only the ID of a network interface.
func (e event) causes(r *page.Request, reason string) (all []ui.Value) {
	name, id := query.Val(e.LogicalResourceId), query.Val(e.PhysicalResourceId)
	if query.Val(e.ResourceType) == "AWS::EC2::SecurityGroup" && e.status() == "DELETE_IN_PROGRESS" {
		// After a failure, the reason has to do.
		out, _ := r.Call[ec2.DescribeNetworkInterfacesOutput](&ec2.DescribeNetworkInterfacesInput{
			Filters: lookup.Filters("group-id", id), MaxResults: new(int64(maxWaits))})
		for _, n := range out.NetworkInterfaces {
			if user := query.Val(query.Val(n.Attachment).InstanceId); user != "" {
				all = append(all, ui.Value{URL: ui.Resource(user).URL,
					Text: name + ": The instance " + user + " still uses the security group " + id + ".",
					Note: "Change the instance's security groups, or terminate it. The deletion then continues."})
			}
		}
	}
	if all == nil {
		return []ui.Value{ui.Text(name + ": " + reason)}
	}
	return all
}
