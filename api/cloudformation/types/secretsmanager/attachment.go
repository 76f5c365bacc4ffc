package secretsmanager

import (
	"context"
	"maps"
	"strings"

	"eucad/api/cloudformation/resource"
	"eucad/store/cloud"
)

// connectionKeys are what an attachment adds to a secret's value.
const connectionKeys = "engine host port dbname dbInstanceIdentifier dbClusterIdentifier"

// notAnObject is the error of readObject for a value that has no keys. Secrets Manager has no such code.
const notAnObject = "InvalidParameterValue"

// attachmentType has the ARN of its secret as its physical ID.
func attachmentType() *resource.Type {
	return &resource.Type{
		Create: resource.Operation{Coded: "SecretId TargetId TargetType", Do: attach}, Overwrites: true,
		Setters: []resource.Operation{{Coded: "TargetId TargetType", Do: attach}},
		Delete: resource.Operation{Do: func(ctx context.Context, s *resource.Step) error {
			return resource.Ignore(setConnection(ctx, s, nil), scheduled+" "+notAnObject)
		}},
		Get: func(ctx context.Context, s *resource.Step) (resource.Values, error) {
			_, value, err := readObject(ctx, s)
			for _, target := range []string{"Instance", "Cluster"} {
				if id := value.String("db" + target + "Identifier"); id != "" && value.Has("host") {
					if strings.EqualFold(id, s.New.String("TargetId")) {
						id = s.New.String("TargetId")
					}
					return resource.Values{"TargetId": id, "TargetType": "AWS::RDS::DB" + target}, nil
				}
			}
			return nil, resource.Ignore(err, scheduled)
		},
		Attributes: map[string]string{"Id": "ID"},
		Check: func(p resource.Values) []resource.Problem {
			return p.Only("TargetType", "AWS::RDS::DBInstance AWS::RDS::DBCluster")
		},
	}
}

// readObject returns the ARN and the value of the attachment's secret.
func readObject(ctx context.Context, s *resource.Step) (arn string, value resource.Values, _ error) {
	out, err := s.Read(ctx, api+"GetSecretValue", resource.Values{"SecretId": s.New["SecretId"]})
	if err != nil {
		return "", nil, err
	}
	if value, err = resource.ParseObject(out.String("SecretString")); err != nil { // its error may quote the value
		return "", nil, cloud.Faultf(notAnObject, "The value of the secret %s must be a JSON object.", out.String("Name"))
	}
	return out.String("ARN"), value, nil
}

func attach(ctx context.Context, s *resource.Step) error {
	target := strings.TrimPrefix(s.New.String("TargetType"), "AWS::RDS::DB")
	id := "DB" + target + "Identifier"
	out, err := s.Read(ctx, "rds:DescribeDB"+target+"s", resource.Values{id: s.New["TargetId"]})
	if err != nil {
		return err
	}
	item := out.Map("DB" + target + "s.0")
	connection := resource.Values{"engine": "postgres", "db" + target + "Identifier": item[id],
		"host": item["Endpoint"], "port": item["Port"]}
	connection.Set("dbname", item["DatabaseName"])
	if target == "Instance" {
		connection["host"], connection["port"] = item.Get("Endpoint.Address"), item.Get("Endpoint.Port")
		connection.Set("dbname", item["DBName"])
	}
	if !connection.Has("host") {
		return resource.Wait("the database has no endpoint yet")
	}
	if strings.Contains(item.String("Engine"), "mysql") {
		connection["engine"] = "mysql"
	}
	return setConnection(ctx, s, connection)
}

// setConnection replaces the connectionKeys of the secret's value. A dbname stays if the database has none.
func setConnection(ctx context.Context, s *resource.Step, connection resource.Values) error {
	in, err := resource.Remember(s, "value", func() (resource.Values, error) {
		arn, value, err := readObject(ctx, s)
		if err != nil {
			return nil, err
		}
		for key := range strings.FieldsSeq(connectionKeys) {
			if key != "dbname" || connection == nil {
				delete(value, key)
			}
		}
		maps.Copy(value, connection)
		return resource.Values{"SecretId": arn, "SecretString": resource.JSON(value),
			"ClientRequestToken": digest([]any{s.Unique, s.Token})}, nil
	})
	if err != nil {
		return err
	}
	if err := s.Do(ctx, api+"PutSecretValue", in); err != nil {
		return err
	}
	s.ID = in.String("SecretId")
	return nil
}
