# shellcheck shell=bash
# Sign a file. docs/use/examples.md explains how to run this script.
set -e

# Create a signing key, and save its public half.
signer=$(aws kms create-key --key-spec ECC_NIST_P256 --key-usage SIGN_VERIFY --query KeyMetadata.KeyId)
aws kms get-public-key --key-id "$signer" --query PublicKey | base64 -d >public.der

# Sign the file's digest, so that the file can have any size.
echo "Release 2" >release.txt
openssl dgst -sha256 -binary release.txt >digest.bin
aws kms sign --key-id "$signer" --signing-algorithm ECDSA_SHA_256 --message-type DIGEST --message fileb://digest.bin \
    --query Signature | base64 -d >signature.der

# Anyone with the public key can verify the signature, without KMS.
openssl dgst -sha256 -keyform DER -verify public.der -signature signature.der release.txt

aws kms schedule-key-deletion --key-id "$signer" --pending-window-in-days 7 >/dev/null
rm release.txt public.der digest.bin signature.der
