"""Has boto3 write snapshots block by block, and read them back: URL CA SNAPSHOTS…"""
import base64
import hashlib
import os
import sys

import boto3
from botocore.exceptions import ClientError

url, ca = sys.argv[1:]
ebs = boto3.client("ebs", endpoint_url=url, verify=ca, region_name="test-1", aws_access_key_id="AKIAME",
                   aws_secret_access_key="right")
BLOCK = 512 * 1024


def checksum(data):
    return base64.b64encode(hashlib.sha256(data).digest()).decode()


def refused(code, call, **args):
    try:
        call(**args)
    except ClientError as e:
        assert e.response["Error"]["Code"] == code, e
        return e.response["Error"]["Message"]
    raise AssertionError("not refused: %s %s" % (call.__name__, args))


def put(snapshot, blocks):
    for n, data in blocks.items():
        ebs.put_snapshot_block(SnapshotId=snapshot, BlockIndex=n, BlockData=data, DataLength=BLOCK,
                               Checksum=checksum(data), ChecksumAlgorithm="SHA256")


def read(snapshot):
    has = ebs.list_snapshot_blocks(SnapshotId=snapshot)
    assert has["BlockSize"] == BLOCK and has["VolumeSize"] == 1, has
    out = {}
    for b in has["Blocks"]:
        got = ebs.get_snapshot_block(SnapshotId=snapshot, BlockIndex=b["BlockIndex"], BlockToken=b["BlockToken"])
        out[b["BlockIndex"]] = got["BlockData"].read()
        assert got["Checksum"] == checksum(out[b["BlockIndex"]])
    return out


for bad in [{"Key": "aws:a", "Value": ""}], [{"Key": str(n), "Value": ""} for n in range(51)]:
    refused("ValidationException", ebs.start_snapshot, VolumeSize=1, Tags=bad)
for encrypted in False, True:
    first = {n: os.urandom(BLOCK) for n in (0, 7, 2047)}
    args = dict(VolumeSize=1, Description="mine", Tags=[{"Key": "a", "Value": "b"}], ClientToken="t%d" % encrypted,
                Encrypted=encrypted)
    s = ebs.start_snapshot(**args)
    one = s["SnapshotId"]
    assert s["Status"] == "pending" and s["BlockSize"] == BLOCK, s
    assert ebs.start_snapshot(**args)["SnapshotId"] == one, "another one for the same token"
    put(one, first)
    data = os.urandom(BLOCK)
    for bad in dict(BlockIndex=2048), dict(DataLength=5), dict(Checksum=checksum(b"")), dict(BlockData=b"short"):
        refused("ValidationException", ebs.put_snapshot_block, **{**dict(
            SnapshotId=one, BlockIndex=1, BlockData=data, DataLength=BLOCK, Checksum=checksum(data),
            ChecksumAlgorithm="SHA256"), **bad})
    refused("ValidationException", ebs.list_snapshot_blocks, SnapshotId=one)  # it is not complete
    refused("ValidationException", ebs.complete_snapshot, SnapshotId=one, ChangedBlocksCount=2)
    whole = checksum(b"".join(hashlib.sha256(first[n]).digest() for n in sorted(first)))
    if not encrypted:
        refused("ValidationException", ebs.complete_snapshot, SnapshotId=one, ChangedBlocksCount=3,
                Checksum=checksum(b""), ChecksumAlgorithm="SHA256", ChecksumAggregationMethod="LINEAR")
    assert ebs.complete_snapshot(SnapshotId=one, ChangedBlocksCount=3, Checksum=whole, ChecksumAlgorithm="SHA256",
                                 ChecksumAggregationMethod="LINEAR")["Status"] == "completed"
    refused("ValidationException", ebs.complete_snapshot, SnapshotId=one, ChangedBlocksCount=3)
    assert read(one) == first

    two = ebs.start_snapshot(VolumeSize=1, ParentSnapshotId=one)["SnapshotId"]
    change = {7: os.urandom(BLOCK), 8: os.urandom(BLOCK)}
    put(two, change)
    ebs.complete_snapshot(SnapshotId=two, ChangedBlocksCount=2)
    assert read(two) == {**first, **change}
    changed = ebs.list_changed_blocks(FirstSnapshotId=one, SecondSnapshotId=two)["ChangedBlocks"]
    assert [(b["BlockIndex"], "FirstBlockToken" in b, "SecondBlockToken" in b) for b in changed] == [
        (7, True, True), (8, False, True)], changed
    refused("ValidationException", ebs.get_snapshot_block, SnapshotId=one, BlockIndex=0, BlockToken="bm8=")

refused("ResourceNotFoundException", ebs.list_snapshot_blocks, SnapshotId="snap-0123456789abcdef0")
refused("ValidationException", ebs.start_snapshot, VolumeSize=0x10001)
refused("ValidationException", ebs.list_snapshot_blocks, SnapshotId="vol-1")
refused("ValidationException", ebs.start_snapshot, VolumeSize=1, Tags=[{"Key": "a", "Value": ""}] * 2)
refused("ConflictException", ebs.start_snapshot, VolumeSize=2, ClientToken="t0")
assert not ebs.list_snapshot_blocks(SnapshotId=two, StartingBlockIndex=1 << 20).get("Blocks")
key = s["KmsKeyArn"]
new = ebs.start_snapshot(VolumeSize=1, Encrypted=True, KmsKeyArn=key)["SnapshotId"]
refused("ValidationException", ebs.start_snapshot, VolumeSize=1, Encrypted=True, KmsKeyArn=key + "-other")
refused("ValidationException", ebs.complete_snapshot, SnapshotId=new, ChangedBlocksCount=0, ChecksumAlgorithm="MD5")
