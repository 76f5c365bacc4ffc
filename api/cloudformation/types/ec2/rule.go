package ec2

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
)

// EC2 stores a rule once, but several resources may declare it, and it may exist before any does. Each resource
// therefore tags the rules that it holds, and the last holder revokes a rule. One without holders is nobody's to
// revoke, except for the default egress rules. The tag's value lists the default rules that the holder has displaced.
const holderPrefix = "aws:cloudformation:holder:"

func holderKey(s *resource.Step) string { return holderPrefix + s.Unique }

// A direction is the part of names that differs between inbound and outbound rules.
type direction struct{ name, peer string }

var ingress, egress = direction{"Ingress", "Source"}, direction{"Egress", "Destination"}

func (d direction) property() string { return "SecurityGroup" + d.name }

// members lists the properties of a rule.
func (d direction) members() string {
	list := "Description FromPort IpProtocol ToPort " + d.peers()
	if d == ingress {
		list += " SourceSecurityGroupName SourceSecurityGroupOwnerId"
	}
	return list
}

func (d direction) peers() string {
	return "CidrIp CidrIpv6 " + d.peer + "PrefixListId " + d.peer + "SecurityGroupId"
}

func (d direction) check(p values, path string) []resource.Problem {
	if d == ingress && len(pick(p, "SourceSecurityGroupId")) == 0 {
		return exactlyOne(p, path, d.peers()+" SourceSecurityGroupName")
	}
	return exactlyOne(p, path, d.peers())
}

// A rule is in the form in which EC2 describes it.
type rule struct {
	protocol, from, to string
	kind, peer         string // kind is the peer's member of a permission, such as CidrIp

	id, owner, description string
	holders                map[string]string
}

func (r rule) same(o rule) bool {
	return r.protocol == o.protocol && r.from == o.from && r.to == o.to && r.peer == o.peer
}

func (r rule) heldBy(s *resource.Step) bool { _, ok := r.holders[holderKey(s)]; return ok }

func (d direction) isDefault(r rule) bool {
	return d == egress && r.protocol == "-1" && strings.HasSuffix(r.peer, "/0") && r.description == "" &&
		len(r.holders) == 0
}

var protocols = names{"1": "icmp", "6": "tcp", "17": "udp", "58": "icmpv6", "all": "-1"}

// newRule reads the members that templates and descriptions share. peers has the path of each kind of peer.
func newRule(p values, peers names) rule {
	r := rule{protocol: strings.ToLower(p.String("IpProtocol")), description: p.String("Description")}
	switch r.protocol = cmp.Or(protocols[r.protocol], r.protocol); r.protocol {
	case "tcp", "udp", "icmp":
		r.from, r.to = p.String("FromPort"), p.String("ToPort")
	case "icmpv6":
		r.from, r.to = cmp.Or(p.String("FromPort"), "-1"), cmp.Or(p.String("ToPort"), "-1")
	}
	for _, kind := range slices.Sorted(maps.Keys(peers)) {
		if r.peer == "" {
			r.kind, r.peer = kind, canonical(p.String(peers[kind]))
		}
	}
	return r
}

// templatePeers has the property for each kind of peer.
func (d direction) templatePeers() names {
	return names{"CidrIp": "CidrIp", "CidrIpv6": "CidrIpv6", "GroupId": d.peer + "SecurityGroupId",
		"GroupName": d.peer + "SecurityGroupName", "PrefixListId": d.peer + "PrefixListId"}
}

// load returns the rules that a group has, and declared ones in the same form.
func (d direction) load(
	ctx context.Context, s *resource.Step, group string, declared []values,
) (have, want []rule, _ error) {
	for _, p := range declared {
		r := newRule(p, d.templatePeers())
		if strings.HasPrefix(r.kind, "Group") {
			if err := resolvePeer(ctx, s, group, &r); err != nil {
				return nil, nil, err
			}
			r.owner = p.String("SourceSecurityGroupOwnerId")
		}
		want = append(want, r)
	}
	out, err := s.Read(ctx, "ec2:DescribeSecurityGroupRules", filter("group-id", group))
	for _, item := range out.Maps("SecurityGroupRules") {
		if item.Bool("IsEgress") != (d == egress) {
			continue
		}
		r := newRule(item, names{"CidrIp": "CidrIpv4", "CidrIpv6": "CidrIpv6", "GroupId": "ReferencedGroupInfo.GroupId",
			"PrefixListId": "PrefixListId"})
		r.id, r.holders = item.String("SecurityGroupRuleId"), merge(nil, item.Maps("Tags"))
		maps.DeleteFunc(r.holders, func(key, _ string) bool { return !strings.HasPrefix(key, holderPrefix) })
		have = append(have, r)
	}
	return have, want, err
}

// resolvePeer replaces the name of a rule's peer with its ID. Either property may have either.
func resolvePeer(ctx context.Context, s *resource.Step, group string, r *rule) error {
	if !isGroupID(r.peer) {
		item, err := describeGroup(ctx, s, group)
		if err != nil {
			return err
		}
		if r.peer, err = groupID(ctx, s, item.String("VpcId"), r.peer); err != nil {
			return err
		}
	}
	if r.kind = "GroupName"; isGroupID(r.peer) {
		r.kind = "GroupId"
	}
	return nil
}

func (r rule) permission() values {
	p := pick(values{"IpProtocol": r.protocol, "FromPort": r.from, "ToPort": r.to}, "IpProtocol FromPort ToPort")
	list := names{"CidrIp": "IpRanges", "CidrIpv6": "Ipv6Ranges", "PrefixListId": "PrefixListIds"}[r.kind]
	p[cmp.Or(list, "UserIdGroupPairs")] = pick(values{r.kind: r.peer, "Description": r.description, "UserId": r.owner},
		r.kind+" Description UserId")
	return p
}

// template returns a rule as a template would declare it.
func (d direction) template(r rule) values {
	return pick(values{"IpProtocol": r.protocol, "FromPort": r.from, "ToPort": r.to, "Description": r.description,
		d.templatePeers()[r.kind]: r.peer}, d.members())
}

// asDeclared returns the declaration of r, with its actual description unless others have a say in that.
func (r rule) asDeclared(s *resource.Step, declared values) values {
	item := maps.Clone(declared)
	if r.heldBy(s) && len(r.holders) == 1 {
		item["Description"] = r.description
	}
	return item
}

// hold makes the step's resource hold exactly the declared rules of a group, and returns the ID of the first.
// With restore, the default rules come back if nobody holds an egress rule any more.
func (d direction) hold(
	ctx context.Context, s *resource.Step, group string, declared []values, restore bool,
) (id string, _ error) {
	have, want, err := d.load(ctx, s, group, declared)
	if err != nil {
		return "", err
	}
	// A later run may no longer see the tags or the rules from which this comes.
	displaced, _ := resource.Remember(s, "displaced", func() (string, error) { return d.displaced(have), nil })
	c := ruleChange{direction: d, s: s, group: group, tag: names{holderKey(s): displaced}}
	if err := c.release(ctx, have, want); err != nil {
		return "", err
	}
	if len(want) == 0 {
		if restore && displaced != "" {
			err = c.restoreDefaults(ctx, displaced)
		}
		return "", err
	}
	if id, err = c.acquire(ctx, have, want); err != nil {
		return id, err
	}
	// The default rules go last, so that a parallel step sees either them or the tag that lists them.
	defaults := slices.DeleteFunc(have, func(r rule) bool {
		return !d.isDefault(r) || !slices.Contains(strings.Fields(displaced), r.peer) || slices.ContainsFunc(want, r.same)
	})
	return id, c.revoke(ctx, defaults)
}

// displaced returns the destinations of the default rules that a group had before it got its first declared rule.
func (d direction) displaced(have []rule) string {
	var defaults []string
	for _, r := range have {
		for _, list := range r.holders {
			return list
		}
		if d.isDefault(r) {
			defaults = append(defaults, r.peer)
		}
	}
	return strings.Join(defaults, " ")
}

// A ruleChange changes one direction of a group for one holder.
type ruleChange struct {
	direction
	s     *resource.Step
	group string
	tag   names
}

// release gives up the held rules that are not wanted.
func (c ruleChange) release(ctx context.Context, have, want []rule) error {
	var sole []rule
	for _, r := range have {
		switch {
		case !r.heldBy(c.s) || slices.ContainsFunc(want, r.same):
		case len(r.holders) == 1:
			sole = append(sole, r)
		default:
			// The next run must examine the rule again, although it no longer has the tag.
			c.s.Attributes["shared"] = append(c.s.Attributes.List("shared"), r.id)
			if err := deleteTags(ctx, c.s, r.id, holderKey(c.s)); resource.Ignore(err, "NotFound") != nil {
				return err
			}
		}
	}
	if shared := c.s.Attributes.Strings("shared"); len(shared) > 0 { // the other holders may have left meanwhile
		now, _, err := c.load(ctx, c.s, c.group, nil)
		if err != nil {
			return err
		}
		sole = append(sole, slices.DeleteFunc(now, func(r rule) bool {
			return len(r.holders) > 0 || !slices.Contains(shared, r.id)
		})...)
	}
	err := c.revoke(ctx, sole)
	if err == nil && c.s.Attributes.Has("shared") {
		c.s.Attributes["shared"] = []any{}
	}
	return err
}

// revoke removes rules one by one if some are gone, because EC2 then refuses the whole call.
func (c ruleChange) revoke(ctx context.Context, rules []rule) error {
	if len(rules) == 0 {
		return nil
	}
	var ids []string
	for _, r := range rules {
		ids = append(ids, r.id)
	}
	err := c.s.Do(ctx, "ec2:RevokeSecurityGroup"+c.name, values{"GroupId": c.group, "SecurityGroupRuleIds": ids})
	if resource.NotFound(err) && len(rules) > 1 {
		return cmp.Or(c.revoke(ctx, rules[:1]), c.revoke(ctx, rules[1:]))
	}
	return resource.Ignore(err, "NotFound")
}

// acquire authorizes the wanted rules that are missing, and joins the holders of the others.
func (c ruleChange) acquire(ctx context.Context, have, want []rule) (id string, err error) {
	var missing []values
	for i, w := range want {
		at := slices.IndexFunc(have, w.same)
		switch {
		case slices.ContainsFunc(want[:i], w.same):
		case at < 0:
			missing = append(missing, w.permission())
		default:
			id = cmp.Or(id, have[at].id)
			if err := c.join(ctx, have[at], w); err != nil {
				return id, err
			}
		}
	}
	if len(missing) == 0 {
		return id, nil
	}
	in := values{"GroupId": c.group, "IpPermissions": missing}
	addTags(in, "TagSpecifications", "security-group-rule", c.tag)
	out, err := c.s.Write(ctx, "ec2:AuthorizeSecurityGroup"+c.name, in)
	return cmp.Or(id, out.String("SecurityGroupRules.0.SecurityGroupRuleId")),
		retryRace(c.s, err, "InvalidPermission.Duplicate")
}

func (c ruleChange) join(ctx context.Context, r, want rule) error {
	if len(r.holders) == 0 && !c.isDefault(r) {
		return nil
	}
	if !r.heldBy(c.s) {
		if err := c.s.Do(ctx, "ec2:CreateTags", values{"Resources": r.id, "Tags": c.tag}); err != nil {
			return err
		}
	}
	if r.description == want.description {
		return nil
	}
	return c.s.Do(ctx, "ec2:UpdateSecurityGroupRuleDescriptions"+c.name, values{"GroupId": c.group,
		"SecurityGroupRuleDescriptions": values{"SecurityGroupRuleId": r.id, "Description": want.description}})
}

func (c ruleChange) restoreDefaults(ctx context.Context, destinations string) error {
	have, _, err := c.load(ctx, c.s, c.group, nil)
	if err != nil || slices.ContainsFunc(have, func(r rule) bool { return len(r.holders) > 0 }) {
		return err
	}
	for peer := range strings.FieldsSeq(destinations) {
		r := rule{protocol: "-1", kind: "CidrIp", peer: peer}
		if strings.Contains(peer, ":") {
			r.kind = "CidrIpv6"
		}
		err := c.s.Do(ctx, "ec2:AuthorizeSecurityGroupEgress", values{"GroupId": c.group, "IpPermissions": r.permission()})
		if resource.Ignore(err, "InvalidPermission.Duplicate") != nil {
			return err
		}
	}
	return nil
}
