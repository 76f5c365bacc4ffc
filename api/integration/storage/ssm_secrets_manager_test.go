package storage

import (
	"testing"

	"eucad/api/service/servicetest"
)

func TestReferenceToSecret(t *testing.T) {
	t.Parallel()
	const path, first = "/aws/reference/secretsmanager/", "11111111-2222-3333-4444-555555555555"
	root := servicetest.New(t).Root
	root.JSON("secretsmanager:CreateSecret", `{"Name":"db","SecretString":"old","ClientRequestToken":"`+first+`"}`).OK()
	root.JSON("secretsmanager:PutSecretValue",
		`{"SecretId":"db","SecretString":"new","ClientRequestToken":"`+first+`6"}`).OK()
	get := func(c *servicetest.Client, name string) *servicetest.Response {
		return c.JSON("ssm:GetParameter", `{"WithDecryption":true,"Name":"`+path+name+`"}`)
	}
	get(root, "db").OK(`"Value":"new"`, `\"name\":\"db\"`)
	get(root, "db:AWSPREVIOUS").OK(`"Value":"old"`)
	get(root, "db:"+first).OK(`"Value":"old"`)
	get(root, "none").Fails("ParameterNotFound")
	root.JSON("ssm:GetParameter", `{"Name":"`+path+`db"}`).Fails("ValidationException")
	root.JSON("ssm:GetParameters", `{"WithDecryption":true,"Names":["`+path+`db","`+path+`none"]}`).
		OK(`"Value":"new"`, `"InvalidParameters":["`+path+`none"]`)
	for _, only := range []string{"ssm", "secretsmanager"} {
		user := root.AddUser(only, servicetest.Policy(`"Effect":"Allow","Action":"`+only+`:*","Resource":"*"`))
		get(user, "db").Fails("AccessDeniedException")
	}
}
