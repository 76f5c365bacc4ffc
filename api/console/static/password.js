// Decrypts a Windows password in the browser. Web Crypto lacks RSAES-PKCS1-v1_5, which EC2's launch agents use.

const input = /** @type {HTMLInputElement} */ (document.getElementById("private-key"));
const result = /** @type {HTMLElement} */ (document.getElementById("password"));

/** @param {string} text */
const fromBase64 = (text) => Uint8Array.from(atob(text), (c) => c.charCodeAt(0));

/** @param {Uint8Array} bytes */
const toInteger = (bytes) => bytes.reduce((n, byte) => (n << 8n) | BigInt(byte), 0n);

/**
 * Returns the contents of consecutive DER elements.
 * @param {Uint8Array} der
 */
function elements(der) {
  const all = [];
  while (der.length > 0) {
    const first = der[1] ?? 0;
    const start = first < 0x80 ? 2 : 2 + first - 0x80;
    const length = first < 0x80 ? first : Number(toInteger(der.subarray(2, start)));
    all.push(der.subarray(start, start + length));
    der = der.subarray(start + length);
  }
  return all;
}

/** @param {Uint8Array} [der] */
const sequence = (der = new Uint8Array()) => elements(elements(der)[0] ?? new Uint8Array());

/**
 * Reads an RSA key in PKCS #1 or PKCS #8.
 * @param {string} pem
 */
function parseKey(pem) {
  const [, pkcs1, body = ""] = /-----BEGIN (RSA )?PRIVATE KEY-----([\sA-Za-z0-9+/=]+)-----END/.exec(pem) ?? [];
  const outer = sequence(fromBase64(body));
  const [, modulus, , exponent] = (pkcs1 ? outer : sequence(outer[2])).map(toInteger);
  if (!modulus || !exponent) {
    throw new Error("This is not an unencrypted RSA key in PEM format. Convert a copy with ssh-keygen -p -m PEM.");
  }
  return { modulus, exponent };
}

/**
 * @param {string} encrypted
 * @param {string} pem
 */
function decrypt(encrypted, pem) {
  const { modulus, exponent } = parseKey(pem);
  const block = fromBase64(encrypted);
  const ciphertext = toInteger(block);
  let message = 1n;
  for (const bit of exponent.toString(2)) message = (message * message * (bit === "1" ? ciphertext : 1n)) % modulus;
  for (let n = block.length - 1; n >= 0; n--, message >>= 8n) block[n] = Number(message & 0xffn);
  const end = block.indexOf(0, 2); // of the padding, which has at least eight bytes
  if (block[0] !== 0 || block[1] !== 2 || end < 10) throw new Error("The password was encrypted for another key.");
  return new TextDecoder().decode(block.subarray(end + 1));
}

input.addEventListener("change", () => {
  input.files?.[0]?.text().then((pem) => {
    result.textContent = decrypt(input.dataset["encrypted"] ?? "", pem);
    result.className = "notice good mono";
  }).catch((/** @type {unknown} */ error) => {
    result.textContent = error instanceof Error ? error.message : "The file cannot be read.";
    result.className = "notice bad";
  });
});

export {};
