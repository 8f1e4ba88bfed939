/** What the guest of a new machine is told at its first boot, from files of the user. */
import { resolve } from 'node:path'
import type { CloudInit } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { readText } from '../../files/index.ts'
import { text, texts } from '../../verb/index.ts'

/** Keys and user data. */
export const cloudInitFlags = {
  sshKey: texts('file', 'SSH public key files to authorize, such as ~/.ssh/id_ed25519.pub', {
    complete: 'file',
  }),
  userData: text('file', 'cloud-init user data: #cloud-config, a script or MIME, at most 32 KiB', {
    complete: 'file',
  }),
} as const

/** What is given, over `base`; undefined if the guest is told nothing. */
export async function cloudInitOf(
  directory: string,
  flags: { readonly sshKey: readonly string[]; readonly userData: string | undefined },
  base?: CloudInit,
): Promise<CloudInit | undefined> {
  const { sshKey, userData } = flags
  if (sshKey.length === 0 && userData === undefined) return base
  const keys = await Promise.all(sshKey.map((file) => readKeys(directory, file)))
  return {
    sshKeys: [...(base?.sshKeys ?? []), ...keys.flat()],
    userData:
      userData === undefined
        ? (base?.userData ?? '')
        : await readText(resolve(directory, userData), userData),
  }
}

/** The keys in a file as authorized_keys has them. */
async function readKeys(directory: string, file: string): Promise<string[]> {
  const content = await readText(resolve(directory, file), file)
  if (/PRIVATE KEY|^PuTTY-User-Key-File/m.test(content))
    throw usageError(`${file} is a private key; pass the public key instead`, `try ${file}.pub`)
  const lines = content.split('\n').map((line) => line.trim())
  const keys = lines.filter((line) => line !== '' && !line.startsWith('#'))
  if (keys.length === 0) throw usageError(`${file} contains no SSH key`)
  return keys
}
