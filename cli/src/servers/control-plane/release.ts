/** Finds or builds the coordinator's release archive, and installs it next to the previous one. */
import { createReadStream } from 'node:fs'
import type { RemoteHost } from '@keelson/shared/exec'
import { type Flag, type Session, text } from '../../verb/index.ts'
import {
  type Artifact,
  ensureNodeLibraries,
  findArtifact,
  type NamedHost,
  runOn,
} from '../host/index.ts'
import type { ControlPlaneServer } from './inspect.ts'
import { RELEASES } from './layout.ts'

/** An archive from `deploy/pack-coordinator`. */
export type Release = Artifact

/** The flag of every command that installs coordinators. */
export const releaseFlag: Flag<string | undefined> = text(
  'file',
  "coordinator archive from deploy/pack-coordinator (default: this CLI's release)",
  { complete: 'file' },
)

const PACK = new URL('../../../../deploy/pack-coordinator', import.meta.url)

/** The archive given, or that of this CLI. Raises INVALID_ARGUMENT if it cannot be read. */
export function findRelease(session: Session, given: string | undefined): Promise<Release> {
  return findArtifact(session, given, { program: 'coordinator', script: PACK })
}

/** The name of a release's directory on a server. */
export function releaseId({ digest }: Release): string {
  return digest.slice(0, 16)
}

/** Uploads and test-runs a release, unless the server has it, and returns its version. */
export async function deliverRelease(
  host: RemoteHost,
  release: Release,
  root: string = RELEASES,
): Promise<string> {
  const directory = `${root}/${releaseId(release)}`
  const known = await host.run(`cat ${directory}/VERSION 2>/dev/null || true`)
  if (known !== '') return known.trim()

  await ensureNodeLibraries(host)

  // gzip's checksum detects a truncated upload. The lock waits for the script of a killed command.
  const version = await host.run(
    `set -e; umask 022
    mkdir -p ${root} && cd ${root}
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

/** Deletes the releases in `root`, except those that `kept` names by ID or link. */
export async function pruneReleases(
  server: NamedHost,
  root: string,
  kept: readonly string[],
): Promise<void> {
  const isKept = kept.map((name) => `[ "$one" -ef ${name} ]`).join(' || ')
  await runOn(
    server,
    `cd ${root}
    rm -rf unused
    for one in ????????????????; do
      ${isKept} || { mv "$one" unused; rm -rf unused; }
    done`,
  )
}
