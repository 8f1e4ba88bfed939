/** Builds a new VM's cloud-init data from the user's SSH key and user data files. */
import { resolve } from 'node:path'
import type { CloudInit } from '@keelson/shared/api'
import { text, texts } from '../../verb/index.ts'

/** Keys and user data. */
export const cloudInitFlags = {
  sshKey: texts('file', 'SSH public key files to authorize, such as ~/.ssh/id_ed25519.pub', {
    complete: 'file',
  }),
  userData: text('file', 'user data in any cloud-init format, plain or gzipped, at most 32 KiB', {
    complete: 'file',
  }),
} as const

/** The given values merged over `base`; undefined if there is no cloud-init data. */
export async function cloudInitOf(
  directory: string,
  flags: { readonly sshKey: readonly string[]; readonly userData: string | undefined },
  base?: CloudInit,
): Promise<CloudInit | undefined> {
  const { sshKey, userData } = flags
  if (sshKey.length === 0 && userData === undefined) return base

  // These load the YAML parser, which most commands do not need.
  const { readKeys } = await import('./ssh-keys.ts')
  const { readUserData } = await import('./user-data.ts')
  const keys = await Promise.all(sshKey.map((file) => readKeys(resolve(directory, file), file)))
  return {
    ...base,
    sshKeys: [...(base?.sshKeys ?? []), ...keys.flat()],
    userData:
      userData === undefined
        ? (base?.userData ?? '')
        : await readUserData(resolve(directory, userData), userData),
  }
}
