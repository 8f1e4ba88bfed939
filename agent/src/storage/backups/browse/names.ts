/**
 * A guest's file names are any bytes. They travel as text in which `\xNN` stands for each byte of a
 * control character, a backslash or invalid UTF-8, so no terminal or page interprets them.
 */
import { isUtf8 } from 'node:buffer'
import { KeelsonError } from '@keelson/shared/errors'

/** Escaped for guestfish, a path of this length fits its input line. */
const MAX_PATH_BYTES = 1900

const UNSAFE = /[\\\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/u
/** In Latin-1: one character of UTF-8, if it is valid, or else one byte. */
const CHARACTER = /[\xc0-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf7][\x80-\xbf]{3}|./gs

function asEscapes(latin1: string): string {
  return Buffer.from(latin1, 'latin1').toString('hex').replace(/../g, '\\x$&')
}

export function escapeName(name: Buffer): string {
  return name.toString('latin1').replace(CHARACTER, (latin1) => {
    const bytes = Buffer.from(latin1, 'latin1')
    return isUtf8(bytes) && !UNSAFE.test(bytes.toString()) ? bytes.toString() : asEscapes(latin1)
  })
}

/** The bytes of an escaped path, which begin with a slash. */
export function parsePath(text: string): Buffer {
  const latin1 = Buffer.from(text.startsWith('/') ? text : `/${text}`).toString('latin1')
  return Buffer.from(
    latin1.replace(/\\x([\da-f]{2})/gi, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16))),
    'latin1',
  )
}

/** One word of a guestfish command, whatever its bytes. */
export function quote(word: Buffer | string): string {
  const bytes = Buffer.from(word)
  if (bytes.length > MAX_PATH_BYTES || bytes.includes(0)) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `path: must have at most ${MAX_PATH_BYTES} bytes, and no NUL`,
    )
  }

  return `"${bytes.toString('latin1').replace(/[^\w./:-]+/g, asEscapes)}"`
}
