package lambda

import (
	"context"
	"strings"

	"eucad/api/cloudformation/resource"
)

const maxStatementID = 100

func permissionType() *resource.Type {
	const properties = "Action EventSourceToken FunctionName FunctionUrlAuthType InvokedViaFunctionUrl Principal " +
		"PrincipalOrgID SourceAccount SourceArn"
	return &resource.Type{
		Create: operation{Coded: properties, Do: func(ctx context.Context, s *step) (err error) {
			s.ID, err = addStatement(ctx, s, "AddPermission", pick(s, properties), "")
			return err
		}},
		Delete: operation{Action: api + "RemovePermission", ID: "StatementId", Keys: functionName},
		Get: func(ctx context.Context, s *step) (values, error) {
			return findStatement(ctx, s, "GetPolicy", pick(s, functionName), s.ID)
		},
		Attributes: map[string]string{"Id": "ID"},
	}
}

// layerPermissionType has the physical ID VERSION-ARN#STATEMENT.
func layerPermissionType() *resource.Type {
	const properties = "Action OrganizationId Principal"
	return &resource.Type{
		Create: operation{Coded: properties + " LayerVersionArn", Do: func(ctx context.Context, s *step) (err error) {
			layer := s.New.String("LayerVersionArn")
			s.ID, err = addStatement(ctx, s, "AddLayerVersionPermission", onLayer(layer, pick(s, properties)), layer+"#")
			return err
		}},
		Delete: operation{Do: func(ctx context.Context, s *step) error {
			layer, id, _ := strings.Cut(s.ID, "#")
			return s.Do(ctx, api+"RemoveLayerVersionPermission", onLayer(layer, values{"StatementId": id}))
		}},
		Get: func(ctx context.Context, s *step) (values, error) {
			layer, id, _ := strings.Cut(s.ID, "#")
			return findStatement(ctx, s, "GetLayerVersionPolicy", onLayer(layer, values{}), id)
		},
		Attributes: map[string]string{"Id": "ID"},
	}
}

// addStatement returns the generated ID of the new statement, after a prefix.
func addStatement(ctx context.Context, s *step, action string, in values, prefix string) (string, error) {
	in["StatementId"] = resource.GenerateName(s, maxStatementID)
	if err := s.Do(ctx, api+action, in); err != nil {
		return "", err
	}
	return prefix + in.String("StatementId"), nil
}

// findStatement returns the properties that a policy's statement has literally, or nil if there is none with that ID.
func findStatement(ctx context.Context, s *step, action string, in values, id string) (values, error) {
	out, err := s.Read(ctx, api+action, in)
	if err != nil {
		return nil, err
	}
	policy, err := resource.ParseObject(out.String("Policy"))
	for _, st := range policy.Maps("Statement") {
		if st.String("Sid") == id {
			return values{"Action": st["Action"], "SourceArn": st.Get("Condition.ArnLike.AWS:SourceArn"),
				"SourceAccount": st.Get("Condition.StringEquals.AWS:SourceAccount")}, nil
		}
	}
	return nil, err
}
