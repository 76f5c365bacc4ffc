"""Calls SQS, SNS and CloudWatch in each protocol that this botocore has for them, and prints those."""

import datetime
import sys

import botocore.session


def clients(service):
    metadata = botocore.session.Session().get_service_data(service)["metadata"]
    for protocol in metadata.get("protocols", [metadata["protocol"]]):
        session = botocore.session.Session()
        loader = session.get_component("data_loader")
        model = loader.load_service_model(service, "service-2", api_version=None)  # it is cached
        model["metadata"].update(protocol=protocol, protocols=[protocol])
        client = session.create_client(service, "test-1", endpoint_url=sys.argv[1])
        seen = set()
        client.meta.events.register("before-send", lambda request, **_: seen.add(request.headers["Content-Type"]))
        yield protocol, client
        assert all({"query": b"form", "json": b"json"}.get(protocol, b"cbor") in t for t in seen), seen
        print(service, protocol)


def same(got, want):
    assert got == want, f"{got!r}, want {want!r}"


def fails(exception, code, call, **members):
    try:
        call(**members)
    except exception as e:
        same(e.response["Error"]["Code"], code)
        assert e.response["Error"]["Message"]
    else:
        raise AssertionError(f"no {code}")


text = "<a> & é\r\n😀"
attributes = {"b": {"DataType": "Binary", "BinaryValue": b"\0\xff"}, "s": {"DataType": "String", "StringValue": text}}

for name, sqs in clients("sqs"):
    url = sqs.create_queue(QueueName=name, Attributes={"VisibilityTimeout": "99"}, tags={"empty": ""})["QueueUrl"]
    same(sqs.list_queues(QueueNamePrefix=name)["QueueUrls"], [url])
    same(sqs.list_queue_tags(QueueUrl=url)["Tags"], {"empty": ""})
    queue = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]
    same(queue["VisibilityTimeout"], "99")
    sqs.send_message_batch(QueueUrl=url, Entries=[{"Id": "1", "MessageBody": text, "MessageAttributes": attributes}])
    (message,) = sqs.receive_message(QueueUrl=url, MessageAttributeNames=["All"], AttributeNames=[])["Messages"]
    same((message["Body"], message["MessageAttributes"]), (text, attributes))
    entries = [{"Id": "1", "ReceiptHandle": message["ReceiptHandle"]}, {"Id": "2", "ReceiptHandle": "bad"}]
    deleted = sqs.delete_message_batch(QueueUrl=url, Entries=entries)
    same((deleted["Successful"], deleted["Failed"][0]["Id"]), ([{"Id": "1"}], "2"))
    fails(sqs.exceptions.QueueDoesNotExist, "AWS.SimpleQueueService.NonExistentQueue", sqs.get_queue_url, QueueName="no")

for name, sns in clients("sns"):
    policy = """{"Statement": {"Effect": "Allow", "Action": "sqs:SendMessage", "Resource": "*",
        "Principal": {"Service": "sns.amazonaws.com"}}}"""
    sqs.set_queue_attributes(QueueUrl=url, Attributes={"Policy": policy})
    topic = sns.create_topic(Name=name, Attributes={"DisplayName": "shown"})["TopicArn"]
    same(sns.get_topic_attributes(TopicArn=topic)["Attributes"]["DisplayName"], "shown")
    sns.subscribe(TopicArn=topic, Protocol="sqs", Endpoint=queue["QueueArn"], Attributes={"RawMessageDelivery": "true"})
    sns.publish(TopicArn=topic, Message=text, MessageAttributes=attributes)
    (message,) = sqs.receive_message(QueueUrl=url, MessageAttributeNames=["All"], WaitTimeSeconds=20)["Messages"]
    same((message["Body"], message["MessageAttributes"]), (text, attributes))

for name, watch in clients("cloudwatch"):
    now = datetime.datetime.now(datetime.timezone.utc).replace(second=0, microsecond=0)
    metric = {"MetricName": "m", "Dimensions": [{"Name": f"d{i}", "Value": "v"} for i in range(3)]}
    datum = {**metric, "Timestamp": now, "Values": [0.25, 3], "Counts": [2, 1]}
    watch.put_metric_data(Namespace=name, MetricData=[datum] * 1000)  # newer clients compress it
    window = {"Namespace": name, "StartTime": now, "EndTime": now + datetime.timedelta(minutes=1), **metric}
    (point,) = watch.get_metric_statistics(Period=60, Statistics=["Sum", "Minimum"], **window)["Datapoints"]
    same((point["Timestamp"], point["Sum"], point["Minimum"]), (now, 3500, 0.25))
    same(watch.describe_alarms()["MetricAlarms"], [])
    fails(watch.exceptions.InvalidParameterValueException, "InvalidParameterValue", watch.put_metric_data,
          Namespace=name, MetricData=[{"MetricName": "m", "Value": float("nan")}])
