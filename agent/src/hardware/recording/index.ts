/**
 * Records a node's hardware as a directory that can be shared. `inventory --sysroot` produces the
 * same report from it.
 */
import { randomBytes } from 'node:crypto'
import { mkdir, readdir, symlink, utimes, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import type { Clock } from '@keelson/shared/runtime'
import { ifExists, wrapSystemErrors } from '../../storage/pools/index.ts'
import { openSources } from '../sources.ts'
import { collectInventory } from '../watch.ts'
import { createPseudonymizer } from './pseudonyms.ts'
import { RECORDED_OUTPUTS_FILE } from './recorded-outputs.ts'
import { type Recording, recordSources } from './recorder.ts'
import { createRedactor, type Redact } from './redactor.ts'
import { findSecrets } from './secrets.ts'

/** What is recorded, and how. */
export interface RecordOptions {
  /** "/" for the live system. */
  readonly sysroot: string
  readonly clock: Clock
  readonly runner?: CommandRunner | undefined
  /** Made if missing; must be empty. */
  readonly directory: string
  /** Whether data that identifies the server is replaced. */
  readonly isRedacted: boolean
}

/**
 * Makes a report and writes down what it was made from. Returns how many files that are. Raises
 * FAILED_PRECONDITION when there is something in the directory.
 */
export async function recordNode(options: RecordOptions): Promise<number> {
  const { clock, directory, isRedacted, sysroot } = options
  const present = await wrapSystemErrors(`read ${directory}`, () => ifExists(readdir(directory)))
  if (present !== undefined && present.length > 0) {
    throw new KeelsonError('FAILED_PRECONDITION', `${directory} is not empty`)
  }

  const { recording, sources } = recordSources(openSources(options))
  const report = await collectInventory({ sysroot, clock, node: 'recorded', sources })
  const redact = isRedacted
    ? createRedactor(findSecrets(report, recording), createPseudonymizer(randomBytes(32)))
    : (text: string) => text

  return wrapSystemErrors(`write ${directory}`, () => writeTree(directory, recording, redact))
}

async function writeTree(root: string, recording: Recording, redact: Redact): Promise<number> {
  const { answers, files, links, names, times } = recording
  const place = (path: string) => join(root, redact(path))
  for (const [path, content] of files) {
    await mkdir(dirname(place(path)), { recursive: true })
    await writeFile(place(path), redact(content.toString('latin1')), 'latin1')
  }

  for (const [path, target] of links) {
    await mkdir(dirname(place(path)), { recursive: true })
    await symlink(redact(target), place(path))
  }

  for (const path of names) {
    if (!files.has(path)) await mkdir(place(path), { recursive: true })
  }

  for (const [path, changedAt] of times) {
    await utimes(place(path), changedAt / 1_000, changedAt / 1_000)
  }

  // Texts are replaced one by one: within JSON a line's end would be a letter before a name.
  const redacted = JSON.parse(JSON.stringify(answers), (_, value) =>
    typeof value === 'string' ? redact(value) : value,
  )

  await writeFile(join(root, RECORDED_OUTPUTS_FILE), `${JSON.stringify(redacted, undefined, 1)}\n`)
  return files.size + 1
}
