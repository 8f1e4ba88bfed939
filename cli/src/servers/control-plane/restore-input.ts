/** Copies the input of a restore to a server, and runs the coordinator's `restore` on it there. */
import { createReadStream } from 'node:fs'
import {
  ARCHIVE_DIRECTORY,
  ARCHIVE_LOG_FILE,
  ARCHIVE_NODE_FILE,
  type RestoreReport,
} from '@keelson/shared/archive'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { quoteShellWord } from '@keelson/shared/exec'
import { AGENT_DATA } from '../agent/index.ts'
import { type NamedHost, naming, runOn } from '../host/index.ts'
import { storeOptions } from './coordinators.ts'
import { deliverRelease, type Release, releaseId } from './release.ts'
import type { RestoreTargets } from './restore-targets.ts'
import { STATE_BACKUP_DIRECTORY } from './state-backups.ts'

/** A node's archive directory. */
export interface ArchiveCopy {
  readonly node: string
  /** Empty on a node that keeps no log. */
  readonly log: Buffer
}

/** What the coordinator's `restore` is given. */
export interface RestoreInput {
  /** Files on the workstation. */
  readonly backupFile: string | undefined
  readonly keyFile: string | undefined
  /** Whether the server's newest backup is tried too. Those files may predate a CA rotation. */
  readonly triesServerBackup: boolean
  readonly archives: readonly ArchiveCopy[]
  /** Further words of its command line. */
  readonly flags: readonly string[]
}

/** Undefined if the server has no archive directory. The agent may keep running. */
export async function fetchArchive(server: NamedHost): Promise<ArchiveCopy | undefined> {
  const directory = `${AGENT_DATA}/${ARCHIVE_DIRECTORY}`
  const text = await runOn(
    server,
    `[ -e ${directory}/${ARCHIVE_NODE_FILE} ] || exit 0
    cd ${directory}
    echo "$(cat ${ARCHIVE_NODE_FILE})"
    [ ! -e ${ARCHIVE_LOG_FILE} ] || base64 -w0 ${ARCHIVE_LOG_FILE}`,
  )

  const [node = '', log = ''] = text.split('\n')
  return node === '' ? undefined : { node, log: Buffer.from(log, 'base64') }
}

/** How the program is run. */
export interface RestoreRun {
  readonly dryRun: boolean
  /** Runs the program of this release instead of the installed one, without installing it. */
  readonly release?: Release | undefined
}

/** Raises FAILED_PRECONDITION with the program's refusal. Leaves no input on the server. */
export async function runRestoreProgram(
  { store, writer }: RestoreTargets,
  input: RestoreInput,
  { dryRun, release }: RestoreRun,
): Promise<RestoreReport> {
  // A dry run holds no lock, so it must not touch the files of a real one.
  const staging = `/var/lib/keelson-restore${dryRun ? '-check' : ''}`
  const { dataDirectory, options } = writer.installed
  await runOn(writer, `rm -rf ${staging}; mkdir -m 700 ${staging}`)

  try {
    const words = [...(await stage(writer, staging, input)), ...input.flags]
    if (dryRun) words.push('--dry-run')
    if (release) await naming(writer.name, deliverRelease(writer.host, release, staging))

    const program = release
      ? `${staging}/${releaseId(release)}/keelson-coordinator`
      : writer.installed.program

    const storeWords = (store === 'Own' ? options : storeOptions([writer.address])).split(/\s+/)
    const command = [program, 'restore', '--json', '--data', dataDirectory, ...storeWords, ...words]
    const script = `cd ${staging}; ${command.filter(Boolean).map(quoteShellWord).join(' ')}`
    return JSON.parse(await runOn(writer, script).catch(asRefusal))
  } finally {
    // If the connection is lost, the next run removes it.
    await runOn(writer, `rm -rf ${staging}`).catch(() => undefined)
  }
}

/** Returns the words that name the staged files. Secrets travel on stdin. */
async function stage(server: NamedHost, staging: string, input: RestoreInput): Promise<string[]> {
  const { archives, backupFile, keyFile } = input
  const upload = (file: string, name: string): Promise<string> =>
    naming(
      server.name,
      server.host.run(`cat >${staging}/${name}`, { input: createReadStream(file) }),
    )

  const words: string[] = []
  if (backupFile) {
    await upload(backupFile, 'backup')
    words.push('backup')
  }

  for (const [index, { log, node }] of archives.entries()) {
    await runOn(
      server,
      `mkdir ${staging}/${index}; cd ${staging}/${index}
      echo ${quoteShellWord(node)} >${ARCHIVE_NODE_FILE}
      ${log.length > 0 ? `base64 -d >${ARCHIVE_LOG_FILE}` : ''}`,
      log.toString('base64'),
    )
    words.push('--archive', String(index))
  }

  if (archives.length === 0) return words

  if (keyFile) await upload(keyFile, 'key')
  if (!input.triesServerBackup) return [...words, '--archive-key', 'key']

  // A damaged backup on the server must not matter while the workstation's files are enough.
  const keys = [keyFile && 'key', backupFile && 'backup', await findStateBackup(server)]
  const found = keys.flatMap((key) => (key ? ['--archive-key', key] : []))
  if (found.length > 0) return [...words, ...found]

  throw new KeelsonError('FAILED_PRECONDITION', 'the key of the archives was not found', {
    details: ['pass --key-file, or a backup from after the last CA rotation, which has the key'],
  })
}

/** Empty if there is none. */
async function findStateBackup(server: NamedHost): Promise<string> {
  const script = `ls -t ${STATE_BACKUP_DIRECTORY}/*.backup 2>/dev/null | head -n 1`
  return (await runOn(server, script)).trim()
}

/** The program prints "error: MESSAGE", and then its hints. */
function asRefusal(error: unknown): never {
  const { details } = KeelsonError.from(error)
  const start = details.findIndex((line) => line.startsWith('error: '))
  if (!isCode(error, 'UNKNOWN') || start < 0) throw error

  const [message = '', ...hints] = details.slice(start)
  throw new KeelsonError('FAILED_PRECONDITION', message.slice('error: '.length), {
    details: hints.map((line) => line.trim()),
  })
}
