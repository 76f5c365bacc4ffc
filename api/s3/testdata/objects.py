"""Encryption, object lock, storage classes, checksums and lifecycle headers, by boto3."""
import base64, datetime, hashlib, os, sys, zlib

import boto3
from botocore.client import Config
from botocore.exceptions import ClientError

s3 = boto3.client("s3", endpoint_url=sys.argv[1], region_name="eucad-1", aws_access_key_id="AKIAME",
                  aws_secret_access_key="secret", config=Config(retries={"max_attempts": 0}, read_timeout=50))


def refused(code, call, **args):
    try:
        call(**args)
    except ClientError as e:
        return same(e.response["Error"]["Code"], code)
    raise AssertionError(f"{code} expected, not success")


def same(got, want):
    assert got == want, f"got {got!r:.300}, want {want!r:.300}"


def bucket(name, **args):
    s3.create_bucket(Bucket=name, CreateBucketConfiguration={"LocationConstraint": "eucad-1"}, **args)
    return {"Bucket": name, "Key": "k"}


def crc(data):
    return base64.b64encode(zlib.crc32(data).to_bytes(4, "big")).decode()


def customer(key, prefix=""):
    return {prefix + "SSECustomerAlgorithm": "AES256", prefix + "SSECustomerKey": key}


# An empty upload does not stall the next one. Without retries, a stall is an error.
k = bucket("plain")
s3.put_object(**k, Body=b"")
same(s3.put_object(**k, Body=b"x")["ETag"], '"' + hashlib.md5(b"x").hexdigest() + '"')

# The Go test searches the store for SECRET, which only encrypted objects and customers' keys contain.
k = bucket("sealed")
mine, wrong = customer("SECRET" + "1" * 26), customer("SECRET" + "2" * 26)
small, large = b"SECRET", b"".join(b"SECRET" + os.urandom(1018) for _ in range(5 << 10))
for name, write, read in (("s3", {"ServerSideEncryption": "AES256"}, {}), ("customer", mine, mine)):
    at = {**k, "Key": name}
    for body in (b"", small, large):
        s3.put_object(**at, **write, Body=body, ChecksumAlgorithm="CRC32")
        got = s3.get_object(**at, **read, ChecksumMode="ENABLED")
        same((got["Body"].read(), got["ChecksumCRC32"]), (body, crc(body)))
        same(got.get("ServerSideEncryption") or got["SSECustomerAlgorithm"], "AES256")
        same(hashlib.md5(body).hexdigest() in got["ETag"], not read)
    up = {**k, "Key": name + "-parts"}
    up["UploadId"] = s3.create_multipart_upload(**up, **write)["UploadId"]
    one = s3.upload_part(**up, **read, PartNumber=1, Body=large)["ETag"]
    two = s3.upload_part_copy(**up, **read, **{"CopySource" + n: v for n, v in read.items()}, PartNumber=2,
                              CopySource=at, CopySourceRange="bytes=1024-2047")["CopyPartResult"]["ETag"]
    s3.complete_multipart_upload(**up, MultipartUpload={"Parts": [
        {"PartNumber": 1, "ETag": one}, {"PartNumber": 2, "ETag": two}]})
    same(s3.get_object(Bucket="sealed", Key=up["Key"], **read, Range="bytes=-1030")["Body"].read(),
         large[-6:] + large[1024:2048])
at = {**k, "Key": "customer"}
refused("InvalidRequest", s3.get_object, **at)
refused("AccessDenied", s3.get_object, **at, **wrong)
refused("InvalidRequest", s3.copy_object, **k, CopySource=at)
refused("InvalidRequest", s3.get_object, Bucket="sealed", Key="s3", **mine)
refused("InvalidArgument", s3.put_object, **k, **mine, ServerSideEncryption="AES256")
s3.copy_object(**at, **wrong, CopySource=at, **customer(mine["SSECustomerKey"], "CopySource"))
same(s3.get_object(**at, **wrong)["Body"].read(), large)
same(s3.copy_object(**k, CopySource="sealed/s3")["ServerSideEncryption"], "AES256")
same(s3.get_object(**k)["Body"].read(), large)
config = {"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}, "BucketKeyEnabled": False}]}
s3.put_bucket_encryption(Bucket="sealed", ServerSideEncryptionConfiguration=config)
same(s3.get_bucket_encryption(Bucket="sealed")["ServerSideEncryptionConfiguration"], config)
same(s3.put_object(**k, Body=small)["ServerSideEncryption"], "AES256")
s3.copy_object(**k, CopySource="plain/k")
got = s3.get_object(**k)
same((got["Body"].read(), got["ServerSideEncryption"]), (b"x", "AES256"))
s3.delete_bucket_encryption(Bucket="sealed")
same(s3.put_object(**k, Body=b"x")["ServerSideEncryption"], "AES256")

# Object lock.
k = bucket("locked", ObjectLockEnabledForBucket=True)
later = datetime.datetime(2100, 1, 1, tzinfo=datetime.timezone.utc)
until = later.replace(year=datetime.date.today().year + 5)  # within the quota lock-days
refused("InvalidRequest", s3.put_object, Bucket="plain", Key="k", ObjectLockLegalHoldStatus="ON")
refused("InvalidBucketState", s3.put_bucket_versioning, Bucket="locked", VersioningConfiguration={"Status": "Suspended"})
config = {"ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}}
refused("InvalidBucketState", s3.put_object_lock_configuration, Bucket="plain", ObjectLockConfiguration=config)
s3.put_object_lock_configuration(Bucket="locked", ObjectLockConfiguration=config)
same(s3.get_object_lock_configuration(Bucket="locked")["ObjectLockConfiguration"], config)
v = {**k, "VersionId": s3.put_object(**k, Body=b"1")["VersionId"]}
same(s3.head_object(**v)["ObjectLockMode"], "GOVERNANCE")
refused("AccessDenied", s3.delete_object, **v)
refused("NoSuchObjectLockConfiguration", s3.get_object_legal_hold, **v)
s3.put_object_legal_hold(**v, LegalHold={"Status": "ON"})
refused("AccessDenied", s3.delete_object, **v, BypassGovernanceRetention=True)
s3.put_object_legal_hold(**v, LegalHold={"Status": "OFF"})
w = {**k, "VersionId": s3.copy_object(**k, CopySource="plain/k", ObjectLockMode="COMPLIANCE",
                                      ObjectLockRetainUntilDate=until)["VersionId"]}
same(s3.get_object_retention(**w)["Retention"], {"Mode": "COMPLIANCE", "RetainUntilDate": until})
refused("AccessDenied", s3.put_object_retention, **w, Retention={}, BypassGovernanceRetention=True)
done = s3.delete_objects(Bucket="locked", BypassGovernanceRetention=True, Delete={"Objects": [
    {"Key": "k", "VersionId": x["VersionId"]} for x in (w, v)]})
same([[x["VersionId"] for x in done[n]] for n in ("Errors", "Deleted")], [[w["VersionId"]], [v["VersionId"]]])

# Multipart uploads: a full-object checksum, a storage class, parts and lists.
k = bucket("parts")
up = {**k, "UploadId": s3.create_multipart_upload(**k, ChecksumAlgorithm="CRC32", StorageClass="GLACIER")["UploadId"]}
refused("InvalidArgument", s3.upload_part_copy, **up, PartNumber=1, CopySource="plain/k", CopySourceRange="bytes=0-99")
for name in ("d/1", "d/2", "e"):
    s3.create_multipart_upload(Bucket="parts", Key=name)
page = s3.list_multipart_uploads(Bucket="parts", Delimiter="/")
same((page["CommonPrefixes"], [(x["Key"], x["StorageClass"]) for x in page["Uploads"]]),
     ([{"Prefix": "d/"}], [("e", "STANDARD"), ("k", "GLACIER")]))
etag = s3.upload_part(**up, PartNumber=1, Body=b"hello", ChecksumAlgorithm="CRC32")["ETag"]
parts = {"Parts": [{"PartNumber": 1, "ETag": etag, "ChecksumCRC32": crc(b"hello")}]}
refused("BadDigest", s3.complete_multipart_upload, **up, MultipartUpload=parts, ChecksumCRC32=crc(b"other"))
s3.complete_multipart_upload(**up, MultipartUpload=parts, ChecksumCRC32=crc(base64.b64decode(crc(b"hello"))))
got = s3.get_object_attributes(**k, ObjectAttributes=["ObjectParts", "StorageClass"])
same((got["StorageClass"], got["ObjectParts"]["Parts"]),
     ("GLACIER", [{"PartNumber": 1, "Size": 5, "ChecksumCRC32": crc(b"hello")}]))
same(s3.list_objects_v2(Bucket="parts")["Contents"][0]["StorageClass"], "GLACIER")
for status in (202, 200):
    same(s3.restore_object(**k, RestoreRequest={"Days": 1})["ResponseMetadata"]["HTTPStatusCode"], status)
assert 'ongoing-request="false"' in s3.head_object(**k)["Restore"]
s3.copy_object(**k, CopySource=k, StorageClass="STANDARD_IA")
same(s3.head_object(**k)["StorageClass"], "STANDARD_IA")
refused("InvalidObjectState", s3.restore_object, **k, RestoreRequest={"Days": 1})

# Lifecycle headers, and suspended versioning.
s3.put_bucket_lifecycle_configuration(Bucket="parts", LifecycleConfiguration={"Rules": [
    {"ID": "logs", "Status": "Enabled", "Filter": {"Tag": {"Key": "a", "Value": "b"}}, "Expiration": {"Date": later}},
    {"Status": "Enabled", "Filter": {}, "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 1}}]})
same(s3.create_multipart_upload(**k)["AbortRuleId"],
     s3.get_bucket_lifecycle_configuration(Bucket="parts")["Rules"][1]["ID"])
s3.put_bucket_versioning(Bucket="parts", VersioningConfiguration={"Status": "Suspended"})
same([s3.put_object(**k).get(x) for x in ("Expiration", "VersionId")], [None, None])
for got in (s3.put_object(**k, Tagging="a=b"), s3.head_object(**k)):
    same(got["Expiration"], 'expiry-date="Fri, 01 Jan 2100 00:00:00 GMT", rule-id="logs"')
