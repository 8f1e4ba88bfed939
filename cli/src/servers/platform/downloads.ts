/** Gets and verifies the pinned programs on the workstation, before any server changes. */
import { existsSync, globSync } from 'node:fs'
import { mkdir, rename, rm, writeFile } from 'node:fs/promises'
import { basename, join, resolve } from 'node:path'
import { openUrl } from '@keelson/shared/download'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import { usageError } from '../../errors/index.ts'
import { readText } from '../../files/index.ts'
import type { Session } from '../../verb/index.ts'
import { type Artifact, createReport, readArtifact, refuseFailures } from '../host/index.ts'
import type { DownloadAnswers } from './answers.ts'
import {
  fileNameOf,
  INTERMEDIATE_RELEASES,
  type KubernetesRelease,
  kubeadmPin,
  PINS,
  type Pin,
} from './pins.ts'

const INTERMEDIATE_FILES = INTERMEDIATE_RELEASES.map(kubeadmPin).map(fileNameOf)

/** A local file, and the shell that installs it on a server as `$file`. */
export interface Installable extends Artifact {
  readonly install: string
}

/** A pin as the operator's flags change it. */
export interface ResolvedPin extends Pin {
  /** Its path in the directory of --from. */
  readonly name: string
}

interface Program extends Installable {
  /** Its path in the directory of --from. */
  readonly name: string
}

/** Everything that is sent to each server. */
export interface Downloads {
  readonly programs: readonly Program[]
  /** The releases that an upgrade passes through, oldest first. */
  readonly intermediates: readonly { release: KubernetesRelease; kubeadm: Installable }[]
  /** Archives of container images. */
  readonly images: readonly Artifact[]
}

/**
 * The URL and checksum of each program, also for the releases that an upgrade passes through.
 * Raises INVALID_ARGUMENT for a bad --checksums file.
 */
export async function resolvePins(
  { terminal }: Session,
  { checksums, mirror }: DownloadAnswers,
  intermediates: readonly KubernetesRelease[] = [],
): Promise<ResolvedPin[]> {
  const own = new Map<string, string>()
  const text = checksums ? await readText(resolve(terminal.directory, checksums), checksums) : ''

  for (const [index, line] of text.split('\n').entries()) {
    const [, sha256, path] = /^([\da-f]{64})\s+\*?(.+)$/i.exec(line.trim()) ?? []
    if (sha256 && path) {
      const name = INTERMEDIATE_FILES.find((one) => `/${path}`.endsWith(`/${one}`))
      own.set(name ?? basename(path), sha256.toLowerCase())
    } else if (line.trim() !== '') {
      throw usageError(`${checksums}:${index + 1}: expected a SHA-256 checksum and a file name`)
    }
  }

  return [...PINS, ...intermediates.map(kubeadmPin)].map((pin) => ({
    name: fileNameOf(pin),
    url: mirror ? `${mirror}/${pin.url.slice('https://'.length)}` : pin.url,
    sha256: own.get(fileNameOf(pin)) ?? pin.sha256,
    install: pin.install,
  }))
}

/** Raises FAILED_PRECONDITION with every file that is missing or has another checksum. */
export async function fetchDownloads(
  session: Session,
  answers: DownloadAnswers,
  intermediates: readonly KubernetesRelease[] = [],
): Promise<Downloads> {
  const directory = answers.from && resolve(session.terminal.directory, answers.from)
  const report = createReport()
  const files: Program[] = []

  for (const pin of await resolvePins(session, answers, intermediates)) {
    const { name } = pin
    session.progress.show(`getting ${name}`)

    try {
      const artifact = directory
        ? await verify(join(directory, name), pin)
        : await download(session, pin)

      files.push({ ...artifact, name, install: pin.install })
    } catch (error) {
      session.terminal.signal.throwIfAborted()
      report.fail(name, `${errorChain(error)}; ${remedy(answers, pin)}`)
    }
  }

  refuseFailures(report.problems, 'some programs are missing or damaged; nothing was changed')

  const archives = directory ? globSync('images/*.tar', { cwd: directory }) : []
  return {
    programs: files.slice(0, PINS.length),
    intermediates: intermediates.map((release, index) => ({
      release,
      kubeadm: files[PINS.length + index]!,
    })),
    images: await Promise.all(archives.map((path) => readArtifact(join(directory!, path)))),
  }
}

function remedy({ from, mirror }: DownloadAnswers, { name, url }: ResolvedPin): string {
  if (from) return `put ${url} in the directory of --from, as ${name}`
  return `check ${mirror ? 'the mirror' : 'the connection'} and https_proxy, or pass --from with the file`
}

async function verify(file: string, { sha256 }: Pin): Promise<Artifact> {
  const artifact = await readArtifact(file)
  if (artifact.digest === sha256) return artifact
  throw new KeelsonError('DATA_LOSS', `its SHA-256 is ${artifact.digest}, not ${sha256}`)
}

async function download({ terminal }: Session, pin: Pin): Promise<Artifact> {
  const cache = join(
    terminal.env.XDG_CACHE_HOME || join(terminal.homeDirectory, '.cache'),
    'keelson/downloads',
  )

  const file = join(cache, pin.sha256)
  const cached = existsSync(file) ? await readArtifact(file) : undefined
  if (cached?.digest === pin.sha256) return cached

  await mkdir(cache, { recursive: true })
  const body = await openUrl(new URL(pin.url), terminal.signal, terminal.env)

  const partial = `${file}.${process.pid}`
  try {
    await writeFile(partial, body)
    const artifact = await verify(partial, pin)
    await rename(partial, file)
    return { ...artifact, file }
  } finally {
    await rm(partial, { force: true })
  }
}
