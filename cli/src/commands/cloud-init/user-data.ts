/** Reads a user data file, plain or compressed with gzip. */
import { gunzipSync, gzipSync } from 'node:zlib'
import {
  findFormatProblem,
  findYamlProblem,
  isMime,
  MAX_USER_DATA_BYTES,
} from '@keelson/shared/cloud-init'
import { decodeText } from '@keelson/shared/text'
import { usageError } from '../../errors/index.ts'
import { readBytes } from '../../files/index.ts'

const MAX_UNPACKED_BYTES = 1024 ** 2

/** The user data as text. A usage error names the line of a YAML error. */
export async function readUserData(path: string, shown: string): Promise<string> {
  const bytes = await readBytes(path, shown)
  const isGzip = bytes[0] === 0x1f && bytes[1] === 0x8b
  const text = decodeText(isGzip ? unpack(bytes, shown) : bytes, shown)

  // cloud-init does not look for MIME inside a compressed part.
  const staysPacked = isGzip && Buffer.byteLength(text) > MAX_USER_DATA_BYTES && !isMime(text)
  const userData = staysPacked ? asGzipPart(text) : text
  const size = Buffer.byteLength(userData)
  const problem =
    size > MAX_USER_DATA_BYTES
      ? `${size} bytes of user data exceed the limit of ${MAX_USER_DATA_BYTES}`
      : (findFormatProblem(text) ?? findYamlProblem(text))
  if (problem) throw usageError(`${shown}: ${problem}`)
  return userData
}

function unpack(bytes: Buffer, shown: string): Buffer {
  try {
    return gunzipSync(bytes, { maxOutputLength: MAX_UNPACKED_BYTES })
  } catch {
    throw usageError(`${shown}: the gzip data is damaged, or unpacks to more than 1 MiB`)
  }
}

/** The API carries text, so compressed data travels as a MIME part. */
function asGzipPart(text: string): string {
  return [
    'MIME-Version: 1.0',
    'Content-Type: application/x-gzip',
    'Content-Transfer-Encoding: base64',
    '',
    gzipSync(text)
      .toString('base64')
      .replace(/.{1,76}/g, '$&\n'),
  ].join('\n')
}
