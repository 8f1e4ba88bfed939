/** Finds or builds the coordinator's release archive, and installs it next to the previous one. */
import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { KeelsonError } from '@keelson/shared/errors'
import { createLocalRunner, type RemoteHost } from '@keelson/shared/exec'
import { type Flag, type Session, text } from '../verb/index.ts'
import { RELEASES } from './layout.ts'
import { type ControlPlaneServer, runOn } from './server.ts'

/** An archive from `deploy/pack-coordinator`. */
export interface Release {
  readonly file: string
  /** SHA-256, hexadecimal. */
  readonly digest: string
  readonly sizeBytes: number
}

/** The flag of every command that installs coordinators. */
export const releaseFlag: Flag<string | undefined> = text(
  'file',
  "coordinator archive from deploy/pack-coordinator (default: this CLI's release)",
  { complete: 'file' },
)

const PACK = new URL('../../../deploy/pack-coordinator', import.meta.url)
const PACKING_TIMEOUT_MS = 900_000

/** The archive given, or that of this CLI. Raises INVALID_ARGUMENT if it cannot be read. */
export async function findRelease(session: Session, given: string | undefined): Promise<Release> {
  const file = given ? resolve(session.terminal.directory, given) : await pack(session)
  const hash = createHash('sha256')
  try {
    for await (const chunk of createReadStream(file)) hash.update(chunk)
    return { file, digest: hash.digest('hex'), sizeBytes: (await stat(file)).size }
  } catch (cause) {
    throw new KeelsonError('INVALID_ARGUMENT', `cannot read ${file}`, { cause })
  }
}

async function pack({ progress, terminal }: Session): Promise<string> {
  progress.show('packing the coordinator')
  const { stdout } = await createLocalRunner().run({
    file: fileURLToPath(PACK),
    args: [],
    timeoutMs: PACKING_TIMEOUT_MS,
    signal: terminal.signal,
  })
  return stdout.trim()
}

/** The name of a release's directory on a server. */
export function releaseId({ digest }: Release): string {
  return digest.slice(0, 16)
}

/** Uploads and test-runs a release, unless the server has it, and returns its version. */
export async function deliverRelease(host: RemoteHost, release: Release): Promise<string> {
  const directory = `${RELEASES}/${releaseId(release)}`
  const known = await host.run(`cat ${directory}/VERSION 2>/dev/null || true`)
  if (known !== '') return known.trim()
  // gzip's checksum detects a truncated upload. The lock waits for the script of a killed command.
  const version = await host.run(
    `set -e; umask 022
    mkdir -p ${RELEASES} && cd ${RELEASES}
    exec 9<. && flock 9
    trap 'rm -rf incoming' EXIT
    rm -rf incoming && mkdir incoming
    tar -xzf - -C incoming
    incoming/keelson-coordinator --version >incoming/VERSION
    sync -f incoming
    [ -d ${directory} ] || mv incoming ${directory}
    cat ${directory}/VERSION`,
    { input: createReadStream(release.file) },
  )
  return version.trim()
}

/** Makes a delivered release the one that starts next, and keeps the current one as `previous`. */
export async function selectRelease(server: ControlPlaneServer, release: Release): Promise<void> {
  const id = releaseId(release)
  await runOn(
    server,
    `cd ${RELEASES}
    [ "$(readlink current)" != ${id} ] || exit 0
    [ ! -L current ] || ln -sfn "$(readlink current)" previous
    ln -sfn ${id} next
    mv -T next current
    sync .`,
  )
}

/** Undoes `selectRelease`. Returns false if there was no earlier release; none is selected then. */
export async function selectPreviousRelease(server: ControlPlaneServer): Promise<boolean> {
  const script = `cd ${RELEASES}
    if [ -L previous ]; then mv -T previous current; echo found; else rm -f current; fi
    sync .`
  return (await runOn(server, script)) !== ''
}

/** Deletes all releases but the current and the previous one. */
export async function pruneReleases(server: ControlPlaneServer): Promise<void> {
  await runOn(
    server,
    `cd ${RELEASES}
    rm -rf unused
    for one in ????????????????; do
      [ "$one" -ef current ] || [ "$one" -ef previous ] || { mv "$one" unused; rm -rf unused; }
    done`,
  )
}
