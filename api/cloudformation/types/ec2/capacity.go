package ec2

import (
	"context"
	"time"

	"eucad/api/cloudformation/resource"
)

func placementGroup() *resource.Type {
	const properties = "PartitionCount SpreadLevel Strategy"
	const unknown = "InvalidPlacementGroup.Unknown"
	return &resource.Type{
		Create: operation{Coded: properties, Do: func(ctx context.Context, s *resource.Step) error {
			in := tagged(s, "placement-group", pick(s.New, properties))
			in["GroupName"] = resource.GenerateName(s, 255)
			out, err := s.Write(ctx, "ec2:CreatePlacementGroup", in)
			s.ID, s.Attributes["group"] = out.String("PlacementGroup.GroupName"), out.Get("PlacementGroup.GroupId")
			return err
		}},
		Get: func(ctx context.Context, s *resource.Step) (values, error) {
			out, err := s.Read(ctx, "ec2:DescribePlacementGroups", values{"GroupNames": s.ID})
			return out.Map("PlacementGroups.0"), resource.Ignore(err, unknown)
		},
		Delete: operation{Do: func(ctx context.Context, s *resource.Step) error {
			return resource.Ignore(s.Do(ctx, "ec2:DeletePlacementGroup", values{"GroupName": s.ID}), unknown)
		}},
		Tags: taggingByAttribute("placement-group", "group"), Attributes: names{"GroupName": "ID"},
	}
}

func capacityReservation() *resource.Type {
	tags := specification{"capacity-reservation", "TagSpecifications", "TagSpecifications"}
	ended := has("State", "cancelled expired failed")
	return standard("CapacityReservation", tags.kind, resource.Type{
		Created: "CapacityReservation",
		Setters: []operation{{Action: "ec2:ModifyCapacityReservation", ID: "CapacityReservationId",
			Properties: "EndDate EndDateType InstanceCount InstanceMatchCriteria",
			Defaults:   values{"InstanceMatchCriteria": "open"},
			Prepare: func(_ context.Context, _ *resource.Step, in values) error {
				if !in.Has("EndDate") && !in.Has("EndDateType") {
					in["EndDateType"] = "unlimited"
				}
				return nil
			}}},
		Gone: ended,
		Delete: operation{Do: func(ctx context.Context, s *resource.Step) error {
			if item, err := describe(ctx, s, "CapacityReservation", s.ID); err != nil || ended(item) {
				return err
			}
			return s.Do(ctx, "ec2:CancelCapacityReservation", values{"CapacityReservationId": s.ID})
		}},
		Tags: tags.tagging(),
		Attributes: names{"Id": "ID", "AvailabilityZone": "AvailabilityZone", "InstanceType": "InstanceType",
			"AvailableInstanceCount": "AvailableInstanceCount", "TotalInstanceCount": "TotalInstanceCount",
			"CapacityReservationArn": "CapacityReservationArn", "CreateDate": "CreateDate", "OwnerId": "OwnerId",
			"ReservationType": "ReservationType", "StartDate": "StartDate", "State": "State", "Tenancy": "Tenancy"},
		Actual: func(_ context.Context, s *resource.Step, item values) error {
			copyMembers(item, names{"InstanceCount": "TotalInstanceCount", "EndDate": "EndDate"})
			keepTimes(s.New, item, "EndDate")
			tags.actual(s, item)
			return nil
		},
		Refused: "OutPostArn PlacementGroupArn Tenancy=default UnusedReservationBillingOwnerId CapacityAllocationSet " +
			"CapacityReservationFleetId CommitmentInfo DeliveryPreference",
		Check: func(p values) []resource.Problem { return p.Only("InstancePlatform", "Linux/UNIX") },
	})
}

// keepTimes is keepSpelling for the times at paths.
func keepTimes(declared, item values, paths ...string) {
	for _, path := range paths {
		t, err := time.Parse(time.RFC3339, declared.String(path))
		if err == nil && t.UTC().Format(time.RFC3339Nano) == item.String(path) {
			item.Set(path, declared.Get(path))
		}
	}
}

func host() *resource.Type {
	const settings = "AutoPlacement HostMaintenance HostRecovery"
	return &resource.Type{
		Create: operation{Action: "ec2:AllocateHosts", Prepare: func(_ context.Context, _ *resource.Step, in values) error {
			in["Quantity"] = 1
			return nil
		}},
		ID: "HostIds.0",
		Setters: []operation{{Coded: settings, Do: func(ctx context.Context, s *resource.Step) error {
			in := values{"HostIds": s.ID, "AutoPlacement": orElse(s.New["AutoPlacement"], "off"),
				"HostMaintenance": orElse(s.New["HostMaintenance"], "on"), "HostRecovery": orElse(s.New["HostRecovery"], "off")}
			_, err := unsuccessful(ctx, s, "ec2:ModifyHosts", in, "Unsuccessful")
			return err
		}}},
		Read: operation{Action: "ec2:DescribeHosts", ID: "HostIds"}, Item: "Hosts.0", Gone: has("State", "released"),
		Delete: operation{Do: func(ctx context.Context, s *resource.Step) error {
			item, err := describe(ctx, s, "Host", s.ID)
			if item.Has("Instances.0") {
				return resource.Wait("the instance " + item.String("Instances.0.InstanceId") + " is on it")
			}
			if err == nil {
				_, err = unsuccessful(ctx, s, "ec2:ReleaseHosts", values{"HostIds": s.ID}, "Unsuccessful")
			}
			return err
		}},
		Tags: tagging("dedicated-host"), Attributes: names{"HostId": "ID"},
		Actual: renamed(names{"InstanceType": "HostProperties.InstanceType",
			"InstanceFamily": "HostProperties.InstanceFamily"}),
		Refused: "AssetId OutpostArn",
	}
}
