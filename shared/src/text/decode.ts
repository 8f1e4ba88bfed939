/** Converts the bytes of a user-supplied text file to a string. */
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js'
import { KeelsonError } from '../errors/index.ts'

/**
 * Decodes UTF-8, or UTF-16 with a byte order mark as PowerShell writes it. The result has no mark,
 * and LF line endings. Anything else raises INVALID_ARGUMENT, which calls the file `name`.
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  const encoding = getBOMEncoding(bytes) ?? 'utf-8'
  const undecodable = (cause: string) =>
    new KeelsonError('INVALID_ARGUMENT', `cannot decode ${name}: ${cause}; save it as UTF-8`)

  let text: string
  try {
    text = new TextDecoder(encoding, { fatal: true }).decode(bytes)
  } catch {
    throw undecodable(`it is not valid ${encoding.toUpperCase()}`)
  }

  if (text.includes('\0')) throw undecodable('it contains NUL characters')
  return text.replace(/\r\n?/g, '\n')
}
