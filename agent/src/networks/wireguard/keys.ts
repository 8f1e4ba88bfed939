/**
 * Generates and stores the node's WireGuard key pair. The private key never leaves its directory.
 */
import { createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject } from 'node:crypto'
import { existsSync } from 'node:fs'
import { mkdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { writeFileDurably } from '@keelson/shared/exec'

/** In base64, as `wg` takes them. */
export interface KeyPair {
  readonly privateKey: string
  readonly publicKey: string
}

const KEY_BYTES = 32
const KEY_FILE = 'private.pem'

/** The directory with the key and the interface's configuration. */
export function wireguardDirectory(dataDirectory: string): string {
  return join(dataDirectory, 'wireguard')
}

/** Deletes the key, if there is one. The tunnel's next check generates another. */
export function discardWireguardKey(dataDirectory: string): Promise<void> {
  return rm(join(wireguardDirectory(dataDirectory), KEY_FILE), { force: true })
}

/** Reads the key pair, and generates it if there is none. */
export async function ensureKeyPair(directory: string): Promise<KeyPair> {
  const path = join(directory, KEY_FILE)
  if (!existsSync(path)) {
    await mkdir(directory, { recursive: true, mode: 0o700 })
    const { privateKey } = generateKeyPairSync('x25519')
    await writeFileDurably(path, privateKey.export({ type: 'pkcs8', format: 'pem' }))
  }

  const pem = await readFile(path)
  try {
    return {
      privateKey: rawKey(createPrivateKey(pem), 'pkcs8'),
      publicKey: rawKey(createPublicKey(pem), 'spki'),
    }
  } catch (cause) {
    throw new KeelsonError('DATA_LOSS', `${path} is damaged; delete it to get a new key`, { cause })
  }
}

function rawKey(key: KeyObject, type: 'pkcs8' | 'spki'): string {
  return key.export({ type, format: 'der' }).subarray(-KEY_BYTES).toString('base64')
}
