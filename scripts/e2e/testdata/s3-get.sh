#!/bin/sh
# s3-get.sh /BUCKET/KEY prints an object. It runs in the test guest, which has only busybox,
# and signs the request with the region and the credentials from the metadata service.
set -eu

sha256() { sha256sum | cut -d ' ' -f 1; }

# pad HEX BYTE prints a key, extended with zeros to 64 bytes, with each byte XORed with BYTE.
pad() {
	# shellcheck disable=SC2046 # one argument for each byte
	printf '%02x' $(for b in $(printf '%-128s' "$1" | tr ' ' 0 | fold -w 2); do echo $((0x$b ^ $2)); done) | xxd -r -p
}

# hmac HEX TEXT prints the HMAC-SHA256 of TEXT in hexadecimal.
hmac() {
	inner=$({ pad "$1" 54 && printf %s "$2"; } | sha256)
	{ pad "$1" 92 && echo "$inner" | xxd -r -p; } | sha256
}

role=meta-data/iam/security-credentials/
credentials=$(imds "$role$(imds $role)")
field() { echo "$credentials" | sed -n "s/.*\"$1\" : \"\(.*\)\".*/\1/p"; }

region=$(imds meta-data/placement/region)
host=s3.$region.compute.internal
now=$(date -u +%Y%m%dT%H%M%SZ)
scope=${now%T*}/$region/s3/aws4_request
signed='host;x-amz-content-sha256;x-amz-date;x-amz-security-token'
request=$(printf '%s\n' GET "$1" '' "host:$host" x-amz-content-sha256:UNSIGNED-PAYLOAD "x-amz-date:$now" \
	"x-amz-security-token:$(field Token)" '' "$signed" UNSIGNED-PAYLOAD)

key=$(printf %s "AWS4$(field SecretAccessKey)" | xxd -p | tr -d '\n')
for part in "${now%T*}" "$region" s3 aws4_request; do key=$(hmac "$key" "$part"); done
signature=$(hmac "$key" "$(printf '%s\n' AWS4-HMAC-SHA256 "$now" "$scope" "$(printf %s "$request" | sha256)")")

wget -qO- --header 'x-amz-content-sha256: UNSIGNED-PAYLOAD' --header "x-amz-date: $now" \
	--header "x-amz-security-token: $(field Token)" --header \
	"Authorization: AWS4-HMAC-SHA256 Credential=$(field AccessKeyId)/$scope, SignedHeaders=$signed, Signature=$signature" \
	"http://$host$1"
