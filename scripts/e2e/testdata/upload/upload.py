import os
from urllib.parse import unquote_plus

import boto3


def handler(event, context):
    for record in event["Records"]:
        key = unquote_plus(record["s3"]["object"]["key"])
        body = boto3.client("s3").get_object(Bucket=record["s3"]["bucket"]["name"], Key=key)["Body"].read()
        boto3.client("sqs").send_message(QueueUrl=os.environ["QUEUE"], MessageBody=key + ": " + body.decode())
