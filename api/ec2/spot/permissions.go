package spot

import (
	"eucad/api/ec2/permission"
	"eucad/api/ec2/wire"
)

// Permissions names the resources on which the family's actions are authorized.
var Permissions = permission.Table{
	permission.On[wire.CancelSpotInstanceRequestsInput]("SpotInstanceRequestIds"),
	permission.Creates[wire.RequestSpotInstancesInput](tagType), // and its launch; see instance.Server.NewSpotRequest
}
