/** Reads public keys in OpenSSH, RFC 4716 (PuTTYgen) and PEM format. */
import { createPublicKey } from 'node:crypto'
import { findKeyProblem, parseKeyType } from '@keelson/shared/cloud-init'
import { usageError } from '../../errors/index.ts'
import { readText } from '../../files/index.ts'

/** The keys of a file as lines of authorized_keys. A usage error names the line of a broken one. */
export async function readKeys(path: string, shown: string): Promise<string[]> {
  const content = await readText(path, shown)
  if (/PRIVATE KEY|^PuTTY-User-Key-File/m.test(content)) {
    throw usageError(`${shown} is a private key`, `pass the public key, such as ${shown}.pub`)
  }

  const lines = content.split('\n').map((line) => line.trim())
  const keys: string[] = []
  for (let index = 0; index < lines.length; index++) {
    const line = lines[index]!
    if (line === '' || line.startsWith('#')) continue

    const isBlock = /^-+ ?BEGIN /.test(line)
    const end = isBlock ? lines.indexOf(line.replace('BEGIN', 'END'), index) : index
    const key = isBlock ? fromBlock(lines.slice(index, end + 1)) : line
    const problem = key ? findKeyProblem(key) : 'the key block is incomplete or damaged'
    if (problem) throw usageError(`${shown}, line ${index + 1}: ${problem}`)

    keys.push(key)
    index = end
  }

  if (keys.length === 0) throw usageError(`${shown} contains no public key`)
  return keys
}

/** Empty if the block cannot be read. */
function fromBlock(lines: readonly string[]): string {
  if (lines[0]?.includes('SSH2')) return fromRfc4716(lines.slice(1, -1))

  try {
    return lineOf(blobOfPem(lines.join('\n')))
  } catch {
    return ''
  }
}

function fromRfc4716(body: readonly string[]): string {
  const text = body.join('\n').replaceAll('\\\n', '')
  const comment = /^Comment: *"?(.*?)"?$/im.exec(text)?.[1] ?? ''
  const base64 = text.split('\n').filter((line) => !line.includes(':'))
  return `${lineOf(Buffer.from(base64.join(''), 'base64'))} ${comment}`.trim()
}

function lineOf(blob: Buffer): string {
  return `${parseKeyType(blob)} ${blob.toString('base64')}`
}

function blobOfPem(pem: string): Buffer {
  const { crv = '', e, kty, n, x, y } = createPublicKey(pem).export({ format: 'jwk' })
  const bytes = (value = ''): Buffer => Buffer.from(value, 'base64url')
  if (kty === 'RSA') return blobOf('ssh-rsa', mpint(bytes(e)), mpint(bytes(n)))
  if (kty === 'OKP') return blobOf(`ssh-${crv.toLowerCase()}`, bytes(x))

  const curve = crv.replace('P-', 'nistp')
  return blobOf(`ecdsa-sha2-${curve}`, curve, Buffer.concat([Buffer.of(4), bytes(x), bytes(y)]))
}

/** SSH integers are signed. */
function mpint(magnitude: Buffer): Buffer {
  return magnitude[0]! < 0x80 ? magnitude : Buffer.concat([Buffer.of(0), magnitude])
}

function blobOf(...fields: readonly (string | Buffer)[]): Buffer {
  return Buffer.concat(
    fields.flatMap((field) => {
      const length = Buffer.alloc(4)
      length.writeUInt32BE(field.length)
      return [length, Buffer.from(field)]
    }),
  )
}
