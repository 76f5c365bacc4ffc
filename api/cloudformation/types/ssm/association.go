package ssm

import (
	"context"
	"time"

	"eucad/api/cloudformation/resource"
	"eucad/api/ssm/wire"
)

const associationSettings = "ApplyOnlyAtCronInterval AssociationName ComplianceSeverity DocumentVersion " +
	"MaxConcurrency MaxErrors Name OutputLocation Parameters ScheduleExpression ScheduleOffset SyncCompliance Targets"

func association() *resource.Type {
	return &resource.Type{
		Create: resource.Operation{Action: "ssm:CreateAssociation"}, ID: "AssociationDescription.AssociationId",
		Setters: []resource.Operation{
			{Action: "ssm:UpdateAssociation", ID: "AssociationId", Properties: associationSettings},
			{Coded: "WaitForSuccessTimeoutSeconds DocumentVersion Name Parameters Targets", Do: awaitSuccess},
		},
		Replace: "InstanceId",
		Delete:  resource.Operation{Action: "ssm:DeleteAssociation", ID: "AssociationId"},
		Read:    resource.Operation{Action: "ssm:DescribeAssociation", ID: "AssociationId"}, Item: "AssociationDescription",
		Actual: resource.Optional(associationSettings), Attributes: map[string]string{"AssociationId": "ID"},
		Refused: "AutomationTargetParameterName CalendarNames",
		Check:   func(p resource.Values) []resource.Problem { return p.Explain("Name", wire.DocumentAlternative) },
	}
}

func awaitSuccess(ctx context.Context, s *resource.Step) error {
	timeout := time.Duration(s.New.Int("WaitForSuccessTimeoutSeconds", 0)) * time.Second
	if timeout == 0 || s.Rollback {
		return nil
	}
	out, err := s.Read(ctx, "ssm:DescribeAssociation", resource.Values{"AssociationId": s.ID})
	switch status, deadline := out.String("AssociationDescription.Overview.Status"), s.Started.Add(timeout); {
	case err != nil || status == "Success":
		return err
	case status == "Failed":
		return resource.Failf("The association has failed. aws ssm list-command-invocations --details shows its output.")
	case s.Now.Before(deadline):
		return resource.Wait("its instances have not finished it")
	}
	return resource.Failf("The association did not succeed within %v. Its instances need a connected SSM Agent.", timeout)
}
