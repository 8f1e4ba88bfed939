/** Finds or builds a file that the CLI installs on servers. */
import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { KeelsonError } from '@keelson/shared/errors'
import { createLocalRunner } from '@keelson/shared/exec'
import type { Session } from '../../verb/index.ts'
import { requireLinuxWorkstation } from './workstation.ts'

/** A local file to upload. */
export interface Artifact {
  readonly file: string
  /** SHA-256, hexadecimal. */
  readonly digest: string
  readonly sizeBytes: number
}

/** A script that builds an artifact, unless it is cached, and prints its path. */
export interface Packer {
  readonly program: 'agent' | 'coordinator'
  readonly script: URL
}

const PACKING_TIMEOUT_MS = 900_000

/** The file given, or one packed now. Raises INVALID_ARGUMENT if it cannot be read. */
export async function findArtifact(
  session: Session,
  given: string | undefined,
  packer: Packer,
): Promise<Artifact> {
  return readArtifact(
    given ? resolve(session.terminal.directory, given) : await pack(session, packer),
  )
}

/** Hashes a file. Raises INVALID_ARGUMENT if it cannot be read. */
export async function readArtifact(file: string): Promise<Artifact> {
  const hash = createHash('sha256')
  try {
    for await (const chunk of createReadStream(file)) hash.update(chunk)
    return { file, digest: hash.digest('hex'), sizeBytes: (await stat(file)).size }
  } catch (cause) {
    throw new KeelsonError('INVALID_ARGUMENT', `cannot read ${file}`, { cause })
  }
}

async function pack({ progress, terminal }: Session, { program, script }: Packer): Promise<string> {
  requireLinuxWorkstation()
  progress.show(`packing the ${program}`)
  const { stdout } = await createLocalRunner().run({
    file: fileURLToPath(script),
    args: [],
    timeoutMs: PACKING_TIMEOUT_MS,
    signal: terminal.signal,
  })

  return stdout.trim()
}
