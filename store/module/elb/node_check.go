package elb

import (
	"context"

	"eucad/store"
)

// checkNodes finds load balancers, nodes, interfaces and results that do not match.
func checkNodes(ctx context.Context, rx store.Rx) ([]string, error) {
	return rx.Column(ctx, `
		SELECT 'the load balancer node ' || n.id || ' belongs to ' || n.balancer || ', which does not exist'
			FROM elb_node n WHERE NOT EXISTS (SELECT 1 FROM elb_load_balancer b WHERE b.id = n.balancer)
		UNION ALL SELECT 'the load balancer node ' || n.id || ' has no interface with its host and address'
			FROM elb_node n WHERE NOT EXISTS (SELECT 1 FROM interface i WHERE i.id = n.id
			AND i.body ->> '$.Manager' = n.balancer AND COALESCE(i.body ->> '$.Balancer.Host', '') = n.host
			AND i.body ->> '$.PrivateIP' = n.body ->> '$.PrivateIP')
		UNION ALL SELECT 'the interface ' || i.id || ' belongs to a load balancer node that does not exist'
			FROM interface i WHERE i.body ->> '$.Balancer.Kind' <> ''
			AND NOT EXISTS (SELECT 1 FROM elb_node n WHERE n.id = i.id)
		UNION ALL SELECT 'the load balancer ' || b.id || ' does not have one node in ' || (m.value ->> '$.SubnetID')
			FROM elb_load_balancer b, json_each(b.body, '$.Subnets') m WHERE m.value IS NOT NULL AND 1 <>
			(SELECT COUNT(*) FROM elb_node n WHERE n.balancer = b.id AND n.body ->> '$.Retired' IS NULL
			AND n.body ->> '$.SubnetID' = m.value ->> '$.SubnetID')
		UNION ALL SELECT 'the load balancer ' || b.id || ' is in ' || b.vpc_id || ', which does not exist'
			FROM elb_load_balancer b WHERE NOT EXISTS (SELECT 1 FROM vpc v WHERE v.id = b.vpc_id)
		UNION ALL SELECT 'health check results belong to the load balancer node ' || h.node || ', which does not exist'
			FROM elb_health h WHERE NOT EXISTS (SELECT 1 FROM elb_node n WHERE n.id = h.node)`)
}
