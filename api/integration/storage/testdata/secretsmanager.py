"""Takes a secret through its life with boto3. The argument is the endpoint."""

import sys

import boto3

sm = boto3.client("secretsmanager", endpoint_url=sys.argv[1])

first = sm.create_secret(Name="app/db", SecretString="pä\"ss\n", Tags=[{"Key": "a", "Value": "b"}])["VersionId"]
second = sm.update_secret(SecretId="app/db", SecretBinary=b"\0\xff", Description="main")["VersionId"]
assert sm.get_secret_value(SecretId="app/db")["SecretBinary"] == b"\0\xff"
assert sm.get_secret_value(SecretId="app/db", VersionId=first)["SecretString"] == "pä\"ss\n"

sm.untag_resource(SecretId="app/db", TagKeys=["a"])
deletion = sm.delete_secret(SecretId="app/db")["DeletionDate"]
secret = sm.describe_secret(SecretId="app/db")
assert secret["VersionIdsToStages"] == {first: ["AWSPREVIOUS"], second: ["AWSCURRENT"]}, secret
assert (secret["Tags"], secret["Description"]) == ([], "main"), secret
assert round(deletion.timestamp() - secret["DeletedDate"].timestamp()) == 30 * 86400, secret
try:
    sm.get_secret_value(SecretId="app/db")
    sys.exit("a deleted secret is readable")
except sm.exceptions.InvalidRequestException as e:
    assert e.response["ResponseMetadata"]["HTTPStatusCode"] == 400
