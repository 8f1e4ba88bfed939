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
import { PINS, type Pin } from './pins.ts'

/** A local file, and the shell that installs it on a server as `$file`. */
export interface Installable extends Artifact {
  readonly install: string
}

interface Program extends Installable {
  /** The upstream name of its file. */
  readonly name: string
}

/** Everything that is sent to each server. */
export interface Downloads {
  readonly programs: readonly Program[]
  /** Archives of container images. */
  readonly images: readonly Artifact[]
}

/** The URL and checksum of each program. Raises INVALID_ARGUMENT for a bad --checksums file. */
export async function resolvePins(
  { terminal }: Session,
  { checksums, mirror }: DownloadAnswers,
): Promise<Pin[]> {
  const own = new Map<string, string>()
  const text = checksums ? await readText(resolve(terminal.directory, checksums), checksums) : ''

  for (const [index, line] of text.split('\n').entries()) {
    const [, sha256, path] = /^([\da-f]{64})\s+\*?(.+)$/i.exec(line.trim()) ?? []
    if (sha256 && path) {
      own.set(basename(path), sha256.toLowerCase())
    } else if (line.trim() !== '') {
      throw usageError(`${checksums}:${index + 1}: expected a SHA-256 checksum and a file name`)
    }
  }

  return PINS.map(({ install, sha256, url }) => ({
    url: mirror ? `${mirror}/${url.slice('https://'.length)}` : url,
    sha256: own.get(basename(url)) ?? sha256,
    install,
  }))
}

/** Raises FAILED_PRECONDITION with every file that is missing or has another checksum. */
export async function fetchDownloads(
  session: Session,
  answers: DownloadAnswers,
): Promise<Downloads> {
  const directory = answers.from && resolve(session.terminal.directory, answers.from)
  const report = createReport()
  const programs: Program[] = []

  for (const pin of await resolvePins(session, answers)) {
    const name = basename(pin.url)
    session.progress.show(`getting ${name}`)

    try {
      const artifact = directory
        ? await verify(join(directory, name), pin)
        : await download(session, pin)

      programs.push({ ...artifact, name, install: pin.install })
    } catch (error) {
      session.terminal.signal.throwIfAborted()
      report.fail(name, `${errorChain(error)}; ${remedy(answers, pin)}`)
    }
  }

  refuseFailures(report.problems, 'some programs are missing or damaged; nothing was changed')
  if (!directory) return { programs, images: [] }

  const archives = globSync('images/*.tar', { cwd: directory })
  const images = await Promise.all(archives.map((path) => readArtifact(join(directory, path))))
  return { programs, images }
}

function remedy({ from, mirror }: DownloadAnswers, { url }: Pin): string {
  if (from) return `put ${url} in the directory of --from`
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
