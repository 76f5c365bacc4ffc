# shellcheck shell=bash
# Set up MFA. docs/use/examples.md explains how to run this script.
set -e

aws iam create-user --user-name example-intern >/dev/null
new_key() { aws iam create-access-key --user-name example-intern --query 'AccessKey.[AccessKeyId,SecretAccessKey]'; }
read -r key secret < <(new_key)
as_intern() { AWS_ACCESS_KEY_ID=$key AWS_SECRET_ACCESS_KEY=$secret "$@"; }

# Create a virtual device, and enter the seed from seed.txt in an authenticator app. To scan a QR code instead, use
# --bootstrap-method QRCodePNG --outfile qr.png.
serial=$(aws iam create-virtual-mfa-device --virtual-mfa-device-name example-intern \
  --bootstrap-method Base32StringSeed --outfile seed.txt --query VirtualMFADevice.SerialNumber)

# This computes the three consecutive codes that the app would show.
read -r code1 code2 code3 < <(python3 -c '
import base64, hmac, time
seed, step = base64.b32decode(open("seed.txt").read()), int(time.time()) // 30
macs = [hmac.digest(seed, n.to_bytes(8, "big"), "sha1") for n in (step - 1, step, step + 1)]
print(*("%06d" % (int.from_bytes(m[m[-1] % 16:][:4], "big") % 2**31 % 10**6) for m in macs))')

# Two codes prove that the app has the seed, so you can delete the file.
aws iam enable-mfa-device --user-name example-intern --serial-number "$serial" \
  --authentication-code1 "$code1" --authentication-code2 "$code2"
rm seed.txt

# Exchange the third code for temporary credentials.
as_intern aws sts get-session-token --serial-number "$serial" --token-code "$code3" --query Credentials.AccessKeyId

aws iam deactivate-mfa-device --user-name example-intern --serial-number "$serial"
aws iam delete-virtual-mfa-device --serial-number "$serial"
aws iam delete-access-key --user-name example-intern --access-key-id "$key"
aws iam delete-user --user-name example-intern
