/** Lets the real drbdmeta write the file that a replica leaves, on a kernel without DRBD. */
import { execFileSync } from 'node:child_process'
import { rm, writeFile } from 'node:fs/promises'
import { backingBytes } from './metadata-size.ts'
import { type ProfileKind, peerSlots } from './versions.ts'

/**
 * Writes one of two replicas. `identifiers` is the argument of `set-gi`: the current, bitmap and
 * two history UUIDs, then the flags "consistent", "up to date" and "primary".
 */
export async function writeReplicaFile(
  file: string,
  kind: ProfileKind,
  data: Buffer,
  identifiers: string,
): Promise<void> {
  await writeFile(file, Buffer.concat([data], backingBytes(kind, data.length)))

  const device = ['--force', '-', kind === 'Full' ? 'v09' : 'v08', file, 'internal']
  const run = (...args: string[]): string =>
    execFileSync('drbdmeta', [...device, ...args], { encoding: 'utf8', stdio: 'pipe' })

  if (kind !== 'Full') {
    run('create-md')
    run('set-gi', identifiers)
    return
  }

  // Only the kernel gives a peer its bitmap slot.
  const dump = `${file}.dump`
  run('create-md', String(peerSlots(kind)))
  await writeFile(dump, run('dump-md').replace('bitmap-index -1', 'bitmap-index 0'))
  run('restore-md', dump)
  await rm(dump)
  run('--node-id=0', 'set-gi', identifiers)
}
