"""Uses every served operation of Parameter Store through boto3. The argument is the endpoint."""
import datetime
import json
import sys

import boto3

ssm = boto3.client("ssm", endpoint_url=sys.argv[1])


def check_members(shape, value):
    """Fails on a member that AWS's model lacks, which boto3 would drop silently."""
    if shape.type_name == "structure":
        for name, member in value.items():
            if name != "ARN" or name in shape.members:  # older models have no ARN in ParameterMetadata
                check_members(shape.members[name], member)
    elif shape.type_name == "list":
        for member in value:
            check_members(shape.member, member)


def check_answer(http_response, model, **_):
    if http_response.status_code == 200:
        check_members(model.output_shape, json.loads(http_response.content))


def refused(code, call, **members):
    try:
        call(**members)
    except getattr(ssm.exceptions, code):
        return
    raise AssertionError(f"{members} did not fail with {code}")


ssm.meta.events.register("after-call.ssm", check_answer)

names = [f"/app/p{i:02}" for i in range(12)]
for name in names:
    ssm.put_parameter(Name=name, Value="größe\n" + name, Type="SecureString", Tags=[{"Key": "a", "Value": "b"}])
refused("ParameterAlreadyExists", ssm.put_parameter, Name=names[0], Value="v", Type="String")
assert ssm.put_parameter(Name=names[0], Value="new", Overwrite=True, Description="d")["Version"] == 2

pages = ssm.get_paginator("get_parameters_by_path").paginate(Path="/app", WithDecryption=True)
assert list(pages.search("Parameters[].Value")) == ["new"] + ["größe\n" + name for name in names[1:]]
assert list(ssm.get_paginator("describe_parameters").paginate().search("Parameters[].Name")) == names

ssm.label_parameter_version(Name=names[0], ParameterVersion=1, Labels=["old"])
p = ssm.get_parameter(Name=names[0] + ":old")["Parameter"]
assert p["Version"] == 1 and isinstance(p["LastModifiedDate"], datetime.datetime), p
assert [v["Labels"] for v in ssm.get_parameter_history(Name=names[0])["Parameters"]] == [["old"], []]
ssm.unlabel_parameter_version(Name=names[0], ParameterVersion=1, Labels=["old"])
refused("ParameterVersionNotFound", ssm.get_parameter, Name=names[0] + ":old")

resource = {"ResourceType": "Parameter", "ResourceId": names[0]}
ssm.add_tags_to_resource(Tags=[{"Key": "c", "Value": "d"}], **resource)
ssm.remove_tags_from_resource(TagKeys=["a"], **resource)
assert ssm.list_tags_for_resource(**resource)["TagList"] == [{"Key": "c", "Value": "d"}]

ssm.delete_parameter(Name=names[0])
refused("ParameterNotFound", ssm.get_parameter, Name=names[0])
assert ssm.delete_parameters(Names=names[:2])["DeletedParameters"] == [names[1]]
assert ssm.get_parameters(Names=names[:3])["InvalidParameters"] == names[:2]
