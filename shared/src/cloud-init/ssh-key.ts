/**
 * Validates SSH public keys in the authorized_keys format. Messages never quote one: it may be a
 * secret.
 */
import { hash } from 'node:crypto'

/** Optional options, the key type, the base64 blob and an optional comment. */
const KEY_LINE =
  /(?:^|[ \t])((?:sk-)?(?:ssh-(?:rsa|dss|ed25519)|ecdsa-sha2-nistp\d{3})(?:-cert-v01)?(?:@openssh\.com)?)[ \t]+([A-Za-z0-9+/]{40,}={0,3})(?:[ \t]|$)/

const CONTROL_CHARACTER = /[^\P{Cc}\t]/u

/** Length-prefixed fields in the blob of each key type, including the type itself. */
const FIELD_COUNTS: Readonly<Record<string, number>> = {
  'ssh-ed25519': 2,
  'ssh-rsa': 3,
  'ssh-dss': 5,
  'sk-ecdsa-sha2-nistp256@openssh.com': 4,
}

const ECDSA_FIELD_COUNT = 3

/** Whether a line has the form of a public key. */
export function isKeyLine(line: string): boolean {
  return !CONTROL_CHARACTER.test(line) && KEY_LINE.test(line)
}

/** The key type that a blob names. */
export function parseKeyType(blob: Buffer): string {
  return blob.length < 4 ? '' : blob.toString('latin1', 4, 4 + blob.readUInt32BE(0))
}

/** Why sshd could not read this line; undefined if it can. */
export function findKeyProblem(line: string): string | undefined {
  if (!isKeyLine(line)) return 'expected a public key on one line, such as "ssh-ed25519 AAAA… name"'

  const [, type = '', base64 = ''] = KEY_LINE.exec(line)!
  const blob = Buffer.from(base64, 'base64')
  if (parseKeyType(blob) !== type) return `the key data is not of type ${type}`
  if (type.includes('-cert-')) return undefined

  let offset = 0
  for (let left = FIELD_COUNTS[type] ?? ECDSA_FIELD_COUNT; left > 0; left--) {
    offset += 4 + (offset + 4 <= blob.length ? blob.readUInt32BE(offset) : 0)
  }

  if (offset === blob.length && base64.length % 4 === 0) return undefined
  return `the ${type} key is truncated or damaged; copy it again as one line`
}

/** The fingerprint of a valid key, as `ssh-keygen -l` prints it. */
export function keyFingerprint(line: string): string {
  const blob = Buffer.from(KEY_LINE.exec(line)![2]!, 'base64')
  return `SHA256:${hash('sha256', blob, 'base64').replace(/=+$/, '')}`
}
