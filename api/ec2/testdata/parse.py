# Takes answers apart with botocore's parser and says what it would pass over.
# Standard input: a JSON list of {"action", "status", "body"}. Standard output: a
# line for each answer that botocore does not take whole. Argument: genwire's model
# of the API, for botocore may be older than that.
import json
import re
import sys

import botocore.parsers
import botocore.session

model = botocore.session.Session().get_service_model("ec2")
with open(sys.argv[1]) as f:
    newer = json.load(f)["structs"]

# What AWS itself says though its model does not have it: the state of an internet
# gateway's attachment, that of a VPC endpoint, and the type of a NAT gateway's interface;
# and the state of an image that was disabled, a boot mode, a processor feature and values of
# reservations and Spot, which botocore's older models lack.
SAID_ANYWAY = {("AttachmentStatus", "available"), ("State", "available"), ("NetworkInterfaceType", "nat_gateway"),
               ("ImageState", "disabled"), ("BootModeValues", "uefi-preferred"),
               ("SupportedAdditionalProcessorFeature", "nested-virtualization"),
               ("PlatformValues", "windows"),  # as EC2 documents and sends it; its model has "Windows"
               ("CapacityReservationState", "scheduled"), ("InstanceLifecycleType", "capacity-block"),
               ("CapacityReservationPreference", "capacity-reservations-only"), ("SpotInstanceState", "disabled")}

# Of these there are more each year.
GROWS = {"InstanceType"}

# These tell a caller's own words: a launch template is looked at when it is launched.
ECHOES = {"CreateLaunchTemplateVersion", "DescribeLaunchTemplateVersions"}


class Parser(botocore.parsers.EC2QueryParser):
    """Botocore's parser, which also notes what it passes over."""

    def parse_noting(self, answer, shape):
        self.faults = []
        self.echoes = answer["action"] in ECHOES
        parsed = self.parse({"body": answer["body"].encode(), "headers": {}, "status_code": answer["status"]}, shape)
        if answer["status"] < 300:
            self.check_root(answer, shape)
        elif set(parsed["Error"]) != {"Code", "Message"} or not all(parsed["Error"].values()):
            self.faults.append(f"an error should have a code and a message: {parsed['Error']}")
        if not parsed.get("ResponseMetadata", {}).get("RequestId"):
            self.faults.append("no request id")
        return self.faults

    def check_root(self, answer, shape):
        root = self._parse_xml_string_to_dom(answer["body"].encode())
        if self._node_tag(root) != answer["action"] + "Response":
            self.faults.append(f"the root is {root.tag}")
        if not root.tag.startswith("{http://ec2.amazonaws.com/doc/"):
            self.faults.append(f"the root has no namespace: {root.tag}")
        # Botocore reads the request id by itself, and has no shape for answers
        # that say no more than that all is well.
        self.check_names(answer["action"] + "Output", shape, root, {"requestId", "return"})

    def check_names(self, name, shape, node, more):
        known = {self._member_key_name(m, name) for name, m in shape.members.items()} if shape else set()
        known |= {m["out"] for m in newer.get(name, []) if "out" in m}
        tags = [self._node_tag(child) for child in node]
        for tag in tags:
            if tag not in known | more:
                self.faults.append(f"{name} has no {tag}")
            if tags.count(tag) > 1:
                self.faults.append(f"{name} has {tag} twice")

    def _handle_structure(self, shape, node):
        if not self._node_tag(node).endswith("Response"):  # the root: see check_root
            self.check_names(shape.name, shape, node, set())
        return super()._handle_structure(shape, node)

    def _handle_list(self, shape, node):
        for item in node:
            if self._node_tag(item) != shape.member.serialization["name"]:
                self.faults.append(f"an element of {shape.name} is called {item.tag}")
        return super()._handle_list(shape, node)

    def _handle_string(self, shape, node):
        value = super()._handle_string(shape, node)
        if self.echoes or shape.name in GROWS:
            return value
        if shape.enum and value not in shape.enum and (shape.name, value) not in SAID_ANYWAY:
            self.faults.append(f"{value!r} is no {shape.name}")
        return value

    def _handle_boolean(self, shape, node):
        if node.text not in ("true", "false"):
            self.faults.append(f"{node.tag} is {node.text!r} and should be true or false")
        return super()._handle_boolean(shape, node)

    def _handle_timestamp(self, shape, node):
        # Botocore takes many forms; AWS has this one, and other clients insist on it.
        if not re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{3})?Z", node.text or ""):
            self.faults.append(f"{node.tag} is {node.text!r}, which is no time as AWS writes it")
        return super()._handle_timestamp(shape, node)


parser = Parser()
for answer in json.load(sys.stdin):
    action = answer["action"]
    shape = model.operation_model(action).output_shape if action in model.operation_names else None
    try:
        faults = parser.parse_noting(answer, shape)
    except (botocore.parsers.ResponseParserError, KeyError, ValueError) as e:
        faults = [f"{type(e).__name__}: {e}"]
    for fault in sorted(set(faults)):
        print(f"{action}: {fault}")
