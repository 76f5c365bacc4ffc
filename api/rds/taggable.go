package rds

import (
	"eucad/api/rds/wire"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store/module/rds"
)

func taggables(d service.Deps) []service.Taggable {
	offer := func(list service.TagLister, types ...string) service.Taggable {
		return service.Taggable{Types: types, List: list,
			Tag: tags.ByCall(d.Client, func(arn string, add map[string]string) any {
				return &wire.AddTagsToResourceInput{ResourceName: &arn, Tags: tags.To[wire.Tag](add)}
			}),
			Untag: tags.ByCall(d.Client, func(arn string, keys []string) any {
				return &wire.RemoveTagsFromResourceInput{ResourceName: &arn, TagKeys: keys}
			})}
	}
	ofName := func(n *rds.Name) (string, string, map[string]string) { return n.ARN, n.ARN, n.Tags }
	return []service.Taggable{
		offer(tags.InTable(rds.Instances, ofName), rds.TypeInstance),
		offer(tags.InTable(rds.Clusters, ofName), rds.TypeCluster),
		offer(tags.InTable(rds.Snapshots, func(s *rds.Snapshot) (string, string, map[string]string) {
			if isHidden(s) {
				return s.ARN, s.ARN, nil
			}
			return s.ARN, s.ARN, s.Tags
		}), rds.TypeSnapshot, rds.TypeClusterSnapshot),
		offer(tags.InTable(rds.SubnetGroups, func(g *rds.SubnetGroup) (string, string, map[string]string) {
			return g.ARN, g.ARN, g.Tags
		}), rds.TypeSubnetGroup),
		offer(tags.InTable(rds.ParameterGroups, func(g *rds.ParameterGroup) (string, string, map[string]string) {
			return g.ARN, g.ARN, g.Tags
		}), rds.TypeParameterGroup, rds.TypeClusterParameterGroup),
		offer(tags.InTable(rds.OptionGroups, func(g *rds.OptionGroup) (string, string, map[string]string) {
			return g.ARN, g.ARN, g.Tags
		}), rds.TypeOptionGroup),
		offer(tags.InTable(rds.Subscriptions, func(s *rds.Subscription) (string, string, map[string]string) {
			return s.ARN, s.ARN, s.Tags
		}), rds.TypeSubscription),
	}
}
