"""What S3's API does, by boto3. A check that fails ends it."""
import hashlib, io, json, os, sys, time, urllib.request

import boto3
from botocore.client import Config
from botocore.exceptions import ClientError

url = sys.argv[1]


def client(key="AKIAME", **config):
    return boto3.client("s3", endpoint_url=url, region_name="eucad-1", aws_access_key_id=key,
                        aws_secret_access_key="secret", config=Config(retries={"max_attempts": 1}, **config))


def refused(code, call, **args):
    try:
        call(**args)
    except ClientError as e:
        if e.response["Error"]["Code"] == code:
            return e.response["ResponseMetadata"]["HTTPStatusCode"]
        raise AssertionError(f"{code} expected, not {e}") from e
    raise AssertionError(f"{code} expected, not success")


def same(got, want):
    assert got == want, f"got {got!r}, want {want!r}"


def status(request):
    try:
        return urllib.request.urlopen(request).status
    except urllib.error.HTTPError as e:
        return e.code


me, other = client(), client("AKIAOTHER")
b = {"Bucket": "api"}

# Buckets.
me.create_bucket(**b, CreateBucketConfiguration={"LocationConstraint": "eucad-1"})
refused("BucketAlreadyOwnedByYou", me.create_bucket, **b, CreateBucketConfiguration={"LocationConstraint": "eucad-1"})
refused("BucketAlreadyExists", other.create_bucket, **b, CreateBucketConfiguration={"LocationConstraint": "eucad-1"})
refused("IllegalLocationConstraintException", me.create_bucket, Bucket="else",
        CreateBucketConfiguration={"LocationConstraint": "eu-west-1"})
refused("InvalidBucketName", client(s3={"addressing_style": "path"}).create_bucket, Bucket="No_Good")
same([x["Name"] for x in me.list_buckets()["Buckets"]], ["api"])
same(other.list_buckets()["Buckets"], [])
refused("NoSuchBucket", me.list_objects_v2, Bucket="none")
odd = client()
odd.meta.events.register("before-sign", lambda request, **_: setattr(request, "url", url + "//key"))
refused("InvalidBucketName", odd.get_object, **b, Key="x")

# Objects, with what comes back of them.
body = os.urandom(300_000)
put = me.put_object(**b, Key="dir/ä b+c", Body=body, ContentType="text/x", CacheControl="no-cache",
                    Metadata={"one": "1"}, Tagging="k=v%20w", ContentEncoding="gzip")
same(put["ETag"], '"' + hashlib.md5(body).hexdigest() + '"')
k = {**b, "Key": "dir/ä b+c"}
got = me.get_object(**k)
same(got["Body"].read(), body)
same([got[x] for x in ("ContentType", "CacheControl", "Metadata", "TagCount", "ContentEncoding")],
     ["text/x", "no-cache", {"one": "1"}, 1, "gzip"])
same(me.get_object(**k, Range="bytes=-10")["Body"].read(), body[-10:])
part = me.get_object(**k, Range="bytes=131070-131080")
same((part["Body"].read(), part["ContentRange"]), (body[131070:131081], "bytes 131070-131080/300000"))
same(refused("InvalidRange", me.get_object, **k, Range="bytes=300000-"), 416)
same(me.get_object(**k, ResponseContentType="a/b")["ContentType"], "a/b")
same(refused("304", me.head_object, **k, IfNoneMatch=put["ETag"]), 304)
same(refused("PreconditionFailed", me.get_object, **k, IfMatch='"x"'), 412)
refused("404", me.head_object, **b, Key="none")
refused("NoSuchKey", me.get_object, **b, Key="none")
refused("BadDigest", me.put_object, **b, Key="x", Body=b"a", ContentMD5="1B2M2Y8AsgTpgAmY7PhCfg==")
refused("InvalidStorageClass", me.put_object, **b, Key="x", Body=b"a", StorageClass="COLD")
refused("NotImplemented", me.put_object, **b, Key="x", Body=b"a", ServerSideEncryption="aws:kms:dsse")
me.put_object(**b, Key="empty")
same(me.get_object(**b, Key="empty")["Body"].read(), b"")

# Checksums, as SDKs send them.
for name in ("CRC32", "SHA1", "SHA256"):
    me.put_object(**b, Key=name, Body=b"123456789", ChecksumAlgorithm=name)
same(me.head_object(**b, Key="CRC32", ChecksumMode="ENABLED")["ChecksumCRC32"], "y/Q5Jg==")
refused("BadDigest", me.put_object, **b, Key="x", Body=b"a", ChecksumCRC32="AAAAAA==")
same(me.get_object_attributes(**b, Key="CRC32", ObjectAttributes=["ObjectSize", "Checksum", "ETag"])["ObjectSize"], 9)

# Copies.
me.copy_object(**b, Key="copy", CopySource={"Bucket": "api", "Key": "dir/ä b+c"})
same(me.get_object(**b, Key="copy")["Metadata"], {"one": "1"})
refused("InvalidRequest", me.copy_object, **b, Key="copy", CopySource="api/copy")
me.copy_object(**b, Key="copy", CopySource="api/copy", MetadataDirective="REPLACE", Metadata={"two": "2"})
same(me.head_object(**b, Key="copy")["Metadata"], {"two": "2"})
refused("PreconditionFailed", me.copy_object, **b, Key="y", CopySource="api/copy", CopySourceIfMatch="x")
refused("AccessDenied", me.copy_object, **b, Key="y", CopySource="api/copy", ExpectedSourceBucketOwner="222222222222")

# Lists.
for name in ("a", "p/1", "p/2", "q/1", "\x01"):
    me.put_object(**b, Key="l/" + name, Body=b"x")
page = me.list_objects_v2(**b, Prefix="l/", Delimiter="/", MaxKeys=2)
same(([x["Key"] for x in page["Contents"]], page["IsTruncated"], page["KeyCount"]), (["l/\x01", "l/a"], True, 2))
page = me.list_objects_v2(**b, Prefix="l/", Delimiter="/", ContinuationToken=page["NextContinuationToken"])
same([x["Prefix"] for x in page["CommonPrefixes"]], ["l/p/", "l/q/"])
page = me.list_objects(**b, Prefix="l/", Delimiter="/", MaxKeys=3)
same(page["NextMarker"], "l/p/")
same([x["Prefix"] for x in me.list_objects(**b, Prefix="l/", Delimiter="/", Marker="l/p/")["CommonPrefixes"]], ["l/q/"])

me.delete_object(**b, Key="l/\x01")  # XML can't hold it, so delete_objects can't
refused("KeyTooLongError", me.delete_objects, **b, Delete={"Objects": [{"Key": "k" * 1025}]})

# Uploads in parts.
u = {**b, "Key": "parts"}
five = os.urandom(5 << 20)
up = {**u, "UploadId": me.create_multipart_upload(**u, Metadata={"m": "1"}, ChecksumAlgorithm="SHA256")["UploadId"]}
one = me.upload_part(**up, PartNumber=1, Body=five, ChecksumAlgorithm="SHA256")
two = me.upload_part_copy(**up, PartNumber=3, CopySource="api/dir/ä b+c", CopySourceRange="bytes=5-99")["CopyPartResult"]
same([x["Size"] for x in me.list_parts(**up)["Parts"]], [5 << 20, 95])
same([x["Key"] for x in me.list_multipart_uploads(**b)["Uploads"]], ["parts"])
parts = [{"PartNumber": 1, "ETag": one["ETag"], "ChecksumSHA256": one["ChecksumSHA256"]},
         {"PartNumber": 3, "ETag": two["ETag"], "ChecksumSHA256": two["ChecksumSHA256"]}]
refused("InvalidPart", me.complete_multipart_upload, **up, MultipartUpload={"Parts": [{"PartNumber": 2, "ETag": "x"}]})
refused("InvalidPartOrder", me.complete_multipart_upload, **up, MultipartUpload={"Parts": parts[::-1]})
done = me.complete_multipart_upload(**up, MultipartUpload={"Parts": parts})
same(me.complete_multipart_upload(**up, MultipartUpload={"Parts": parts})["ETag"], done["ETag"])  # its answer was lost
assert done["ETag"].endswith('-2"'), done
got = me.get_object(**u)
same((got["Body"].read(), got["Metadata"]), (five + body[5:100], {"m": "1"}))
same(me.get_object(**u, PartNumber=2)["Body"].read(), body[5:100])
same(refused("416", me.head_object, **u, PartNumber=3), 416)
same(me.get_object(**b, Key="empty", PartNumber=1).get("ContentRange"), None)
up["UploadId"] = me.create_multipart_upload(**u)["UploadId"]
me.abort_multipart_upload(**up)
refused("NoSuchUpload", me.upload_part, **up, PartNumber=1, Body=b"")

# Tags.
me.put_object_tagging(**k, Tagging={"TagSet": [{"Key": "a", "Value": "é"}]})
same(me.get_object_tagging(**k)["TagSet"], [{"Key": "a", "Value": "é"}])
me.delete_object_tagging(**k)
same(me.get_object_tagging(**k)["TagSet"], [])

# Versions.
me.put_bucket_versioning(**b, VersioningConfiguration={"Status": "Enabled"})
v = {**b, "Key": "v"}
first = me.put_object(**v, Body=b"1")["VersionId"]
me.put_object(**v, Body=b"2")
marker = me.delete_object(**v)
same(marker["DeleteMarker"], True)
refused("NoSuchKey", me.get_object, **v)
same(me.get_object(**v, VersionId=first)["Body"].read(), b"1")
all = me.list_object_versions(**b, Prefix="v")
same([len(all[x]) for x in ("Versions", "DeleteMarkers")], [2, 1])
me.delete_object(**v, VersionId=marker["VersionId"])
same(me.get_object(**v)["Body"].read(), b"2")

# Settings of a bucket come back as they were put.
for name, code, args in (
    ("bucket_cors", "NoSuchCORSConfiguration", {"CORSConfiguration": {"CORSRules": [
        {"AllowedOrigins": ["https://*.example.org"], "AllowedMethods": ["GET", "PUT"], "AllowedHeaders": ["*"],
         "ExposeHeaders": ["ETag"], "MaxAgeSeconds": 10}]}}),
    ("bucket_lifecycle_configuration", "NoSuchLifecycleConfiguration", {"LifecycleConfiguration": {"Rules": [
        {"ID": "r", "Status": "Enabled", "Filter": {"Prefix": "tmp/"}, "Expiration": {"Days": 1}}]}}),
    ("bucket_tagging", "NoSuchTagSet", {"Tagging": {"TagSet": [{"Key": "a", "Value": "b"}]}}),
    ("bucket_policy", "NoSuchBucketPolicy", {"Policy": json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": {"AWS": "arn:aws:iam::222222222222:root"},
         "Action": ["s3:GetObject", "s3:ListBucket"],
         "Resource": ["arn:aws:s3:::api", "arn:aws:s3:::api/dir/*"]}]})}),
):
    refused(code, getattr(me, "get_" + name), **b)
    getattr(me, "put_" + name)(**b, **args)
    got = getattr(me, "get_" + name)(**b)
    for want in args.values():
        if isinstance(want, dict):
            same({x: got[x] for x in want}, want)
        else:
            same(json.loads(got["Policy"]), json.loads(want))
head = me.get_bucket_lifecycle_configuration(**b)["ResponseMetadata"]["HTTPHeaders"]
same(head["x-amz-transition-default-minimum-object-size"], "all_storage_classes_128K")
refused("EntityTooLarge", me.put_bucket_cors, **b, CORSConfiguration={"CORSRules": [
    {"AllowedOrigins": ["https://" + "x" * 70_000], "AllowedMethods": ["GET"]}]})
refused("NotImplemented", me.put_bucket_encryption, **b, ServerSideEncryptionConfiguration={"Rules": [
    {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms:dsse"}}]})
assert "AES256" in str(me.get_bucket_encryption(**b))
same(me.get_bucket_request_payment(**b)["Payer"], "BucketOwner")

# Others get in as far as the policy says.
same(other.get_object(**k)["Body"].read(), body)
refused("NoSuchKey", other.get_object, **b, Key="dir/none")
refused("AccessDenied", other.get_object, **v)
refused("AccessDenied", other.put_object, **k, Body=b"")
refused("AccessDenied", other.copy_object, **b, Key="z", CopySource="api/v")
me.delete_bucket_policy(**b)
refused("AccessDenied", other.list_objects_v2, **b)

# The public gets in once nothing forbids it.
link = url + "/api/v"
public = json.dumps({"Statement": {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::api/*"}})
refused("AccessDenied", me.put_bucket_policy, **b, Policy=public)
me.delete_public_access_block(**b)
me.put_bucket_policy(**b, Policy=public)
same(urllib.request.urlopen(link).read(), b"2")
request = urllib.request.Request(link, headers={"Origin": "https://www.example.org"})
same(urllib.request.urlopen(request).headers["Access-Control-Allow-Origin"], "https://www.example.org")
request = urllib.request.Request(link, method="OPTIONS", headers={
    "Origin": "https://www.example.org", "Access-Control-Request-Method": "PUT", "Access-Control-Request-Headers": "x-a"})
same(urllib.request.urlopen(request).headers["Access-Control-Allow-Headers"], "x-a")
me.delete_bucket_policy(**b)
refused("AccessControlListNotSupported", me.put_object_acl, **v, ACL="public-read")
me.put_bucket_ownership_controls(**b, OwnershipControls={"Rules": [{"ObjectOwnership": "BucketOwnerPreferred"}]})
me.put_object_acl(**v, ACL="public-read")
same(len(me.get_object_acl(**v)["Grants"]), 2)
here = {"CreateBucketConfiguration": {"LocationConstraint": "eucad-1"}}
other.create_bucket(Bucket="theirs", **here)
refused("AccessDenied", other.copy_object, Bucket="theirs", Key="k",  # of a version that is not public
        CopySource={**v, "VersionId": first})
same(urllib.request.urlopen(link).read(), b"2")
refused("AccessDenied", other.get_object, **k)

me.put_public_access_block(**b, PublicAccessBlockConfiguration={"BlockPublicAcls": True})
refused("AccessDenied", me.put_object_acl, **v, ACL="authenticated-read")
me.delete_public_access_block(**b)

# What a policy denies nobody may do, in whatever way.
me.put_bucket_policy(**b, Policy=json.dumps({"Statement": [
    {"Effect": "Deny", "Principal": "*", "Action": "s3:putobject", "Resource": "arn:aws:s3:::api/kept"},
    {"Effect": "Deny", "Principal": "*", "Action": "s3:PutObjectAcl", "Resource": "arn:aws:s3:::api/*"}]}))
refused("AccessDenied", me.put_object, **b, Key="open", Body=b"", ACL="public-read")
refused("AccessDenied", me.put_object, **b, Key="kept", Body=b"")
odd = client()
odd.meta.events.register("before-sign", lambda request, **_: setattr(request, "url", request.url + "?versionId=1"))
refused("AccessDenied", odd.put_object, **b, Key="kept", Body=b"")
for text in (public + "x", public.replace("s3:GetObject", "GetObject"), public.replace("api/*", "api/${aws:username}")):
    refused("MalformedPolicy", me.put_bucket_policy, **b, Policy=text)
me.delete_bucket_policy(**b)


# Links and forms, by both versions of signatures.
def as_others(request, signature_version, **_):
    """Has a link have headers in its query, as other SDKs do, and boto3 with version 2."""
    if signature_version == "s3v4-query" and "x-amz-meta-m" in request.headers:
        request.url += "?x-amz-checksum-crc32=AAAAAA%3D%3D&x-amz-meta-m=" + request.headers["x-amz-meta-m"]
        del request.headers["x-amz-meta-m"]


tags = "<Tagging><TagSet><Tag><Key>k</Key><Value>v</Value></Tag></TagSet></Tagging>"
for signature in ("s3v4", "s3"):
    c = client(signature_version=signature)
    c.meta.events.register("before-sign", as_others)
    link = c.generate_presigned_url("get_object", Params={**k, "ResponseContentType": "a/b"})
    same(urllib.request.urlopen(link).read(), body)
    link = c.generate_presigned_url("get_object", Params={**k, "ResponseContentDisposition": "attachment; filename=f"})
    same((status(link), status(link.replace("%3B", ";"))), (200, 400))
    link = c.generate_presigned_url("put_object", Params={**b, "Key": "linked", "Metadata": {"m": "1"}})
    urllib.request.urlopen(urllib.request.Request(link, method="PUT", data=b"by link", headers={"Content-Type": ""}))
    got = c.get_object(**b, Key="linked")
    same((got["Body"].read(), got["Metadata"]), (b"by link", {"m": "1"}))
    form = c.generate_presigned_post("api", "up/${filename}", Fields={"x-amz-meta-a": "1", "tagging": tags}, Conditions=[
        ["content-length-range", 1, 10], {"x-amz-meta-a": "1"}, {"tagging": tags}])
    for name, data, want in ((b"f", b"by a form", 204), (b"f", b"more than ten", 400), (b"\xff", b"no UTF-8", 400)):
        text = "".join(f'--x\r\nContent-Disposition: form-data; name="{n}"\r\n\r\n{v}\r\n' for n, v in form["fields"].items())
        text = text.encode() + b'--x\r\nContent-Disposition: form-data; name="file"; filename="' + name + b'"\r\n\r\n' + data + b"\r\n--x--\r\n"
        request = urllib.request.Request(form["url"], data=text, headers={"Content-Type": "multipart/form-data; boundary=x"})
        same(status(request), want)
    got = c.get_object(**b, Key="up/f")
    same((got["Body"].read(), got["TagCount"]), (b"by a form", 1))

# All of it goes.
refused("BucketNotEmpty", me.delete_bucket, **b)
for page in me.get_paginator("list_object_versions").paginate(**b, PaginationConfig={"PageSize": 7}):
    gone = [{"Key": x["Key"], "VersionId": x["VersionId"]} for x in page.get("Versions", []) + page.get("DeleteMarkers", [])]
    same(len(me.delete_objects(**b, Delete={"Objects": gone})["Deleted"]), len(gone))
me.delete_bucket(**b)

# The other account may have one bucket, with nothing in it.
refused("TooManyBuckets", other.create_bucket, Bucket="theirs-2", **here)
refused("ServiceQuotaExceededException", other.put_object, Bucket="theirs", Key="k", Body=b"1")
print("ok")
