package fleet

import (
	"eucad/api/ec2/permission"
	"eucad/api/ec2/wire"
)

// Permissions names the resources on which the family's actions are authorized.
var Permissions = permission.Table{
	permission.Creates[wire.CreateFleetInput]("fleet"), // and its launches; see Server.authorize
	permission.On[wire.DeleteFleetsInput]("FleetIds"),
	permission.On[wire.DescribeFleetHistoryInput]("FleetId"),
	permission.On[wire.DescribeFleetInstancesInput]("FleetId"),
	permission.Modifies[wire.ModifyFleetInput]("FleetId"), // and its launches, if it can start more
}
