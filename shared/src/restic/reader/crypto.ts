/** restic's encryption: AES-256 in counter mode, authenticated with Poly1305-AES. */
import { createCipheriv, createDecipheriv, createMac, scrypt, timingSafeEqual } from 'node:crypto'
import * as v from 'valibot'

// Node has this since 26.9, and its type declarations do not yet.
declare module 'node:crypto' {
  function createMac(algorithm: string, key: Buffer): { update(data: Buffer): { final(): Buffer } }
}

/** The master key of a repository, or the key that its password gives. */
export interface Key {
  readonly encrypt: Buffer
  readonly macK: Buffer
  readonly macR: Buffer
}

const NONCE_BYTES = 16
const MAC_BYTES = 16

/** What encryption adds to the length of a plaintext. */
export const OVERHEAD_BYTES: number = NONCE_BYTES + MAC_BYTES

/** A key file is not authenticated, so its cost is limited. restic chooses 60 MiB at most. */
const MAX_SCRYPT_BYTES = 2 ** 28

const bytes = v.pipe(
  v.string(),
  v.transform((text) => Buffer.from(text, 'base64')),
)

const keyFile = v.pipe(
  v.string(),
  v.parseJson(),
  v.object({
    kdf: v.literal('scrypt'),
    N: v.number(),
    r: v.number(),
    p: v.number(),
    salt: bytes,
    data: bytes,
  }),
)

const masterKey = v.object({ encrypt: bytes, mac: v.object({ k: bytes, r: bytes }) })

/** The plaintext; undefined if the data was changed, or encrypted with another key. */
export function decrypt({ encrypt, macK, macR }: Key, sealed: Buffer): Buffer | undefined {
  if (sealed.length < OVERHEAD_BYTES) return undefined

  const nonce = sealed.subarray(0, NONCE_BYTES)
  const ciphertext = sealed.subarray(NONCE_BYTES, -MAC_BYTES)

  // Poly1305-AES is Poly1305 whose key ends with the encrypted nonce.
  const pad = createCipheriv('aes-128-ecb', macK, null).update(nonce)
  const mac = createMac('poly1305', Buffer.concat([macR, pad]))
    .update(ciphertext)
    .final()
  if (!timingSafeEqual(mac, sealed.subarray(-MAC_BYTES))) return undefined

  return createDecipheriv('aes-256-ctr', encrypt, nonce).update(ciphertext)
}

/** The master key in a key file; undefined if the password does not open it. */
export async function openKeyFile(file: Buffer, password: string): Promise<Key | undefined> {
  const parsed = v.safeParse(keyFile, file.toString())
  if (!parsed.success) return undefined

  const { data, N, p, r, salt } = parsed.output
  const derived = await new Promise<Buffer>((resolve, reject) =>
    scrypt(password, salt, 64, { N, r, p, maxmem: MAX_SCRYPT_BYTES }, (error, key) =>
      error ? reject(error) : resolve(key),
    ),
  )

  const userKey = {
    encrypt: derived.subarray(0, 32),
    macK: derived.subarray(32, 48),
    macR: derived.subarray(48),
  }

  const json = decrypt(userKey, data)
  if (!json) return undefined

  const { encrypt, mac } = v.parse(masterKey, JSON.parse(json.toString()))
  return { encrypt, macK: mac.k, macR: mac.r }
}
