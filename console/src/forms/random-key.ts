/** Generates the keys that a user saves before the cluster gets them. */

/** 32 random bytes in hex. */
export function randomKey(): string {
  const random = [...crypto.getRandomValues(new Uint8Array(32))]
  return random.map((byte) => byte.toString(16).padStart(2, '0')).join('')
}
