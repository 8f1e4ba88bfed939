/** The files that a version's agent writes on its node, other than a simulated node's ledger. */
import { existsSync } from 'node:fs'
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { createLocalRunner } from '@keelson/shared/exec'
import type * as records from '../../agent/src/storage/drbd/records.ts'
import type * as file from '../../agent/src/storage/pools/file/index.ts'
import type { PoolConfig } from '../../agent/src/storage/pools/index.ts'
import type * as tags from '../../agent/src/storage/pools/lvm/tags.ts'

/** Texts of files by their path below a directory, which is `DIRECTORY` in them. */
export type Files = Readonly<Record<string, string>>

const DIRECTORY = '{directory}'

/** The pool of these files. */
export const poolIn = (directory: string): PoolConfig => ({
  uid: '0f8bd1a5-5c55-4a6b-9d0c-3d7a1f1d2c01',
  name: 'local',
  kind: 'FILE_THIN',
  path: join(directory, 'pool'),
  clusterId: '7c9e6679-7425-40de-944b-e07fc1f90ae7',
})

/** A replicated device that had a move behind it. */
const DEVICE: records.ResourceRecord = {
  uid: '5b3a2c1d-8e4f-4a6b-b7c8-9d0e1f2a3b4c',
  name: 'pair',
  minor: 1000,
  sizeBytes: 2 ** 33,
  peers: [{ node: 'n2', nodeId: 1 }],
  configHash: '0123456789abcdef',
  hasMetadata: true,
  wasUpToDate: true,
  verifyToken: 'v1',
  discarded: false,
  twoPrimariesUntil: 0,
}

/** The releases whose DRBD records lack the fields of an unfinished resync. */
const WITHOUT_RESYNC_FIELDS = ['0.1.0', '0.2.0', '0.3.0', '0.4.0']

/** The DRBD record that is stored for a release. */
export function deviceRecordOf(version: string): records.ResourceRecord {
  if (WITHOUT_RESYNC_FIELDS.includes(version)) return DEVICE

  return { ...DEVICE, lacksOwnData: true, unconfirmedTargets: [1] }
}

/** The driver of FILE pools for these files. */
export const driverOptions = (directory: string) => ({
  runner: createLocalRunner(),
  deviceDirectory: join(directory, 'devices'),
  stateDirectory: join(directory, 'storage'),
})

/** Has the agent of a checkout write its files below a directory. */
export async function writeHostFiles(checkout: string, directory: string): Promise<void> {
  const source = join(checkout, 'agent/src')
  const load = (path: string) => import(join(source, path))

  // Releases up to 0.2.0 have these modules at the top level.
  const [pools, drbd] = existsSync(join(source, 'drbd/records.ts'))
    ? ['storage', 'drbd']
    : ['storage/pools', 'storage/drbd']

  const { createFileDriver }: typeof file = await load(`${pools}/file/index.ts`)
  const { openRecords }: typeof records = await load(`${drbd}/records.ts`)
  const lvm = await load(`${pools}/lvm/tags.ts`)
  // Releases up to 0.4.0 export it as `poolMarks`.
  const { poolTags = lvm.poolMarks, tagsOf }: typeof tags = lvm

  const { version } = JSON.parse(await readFile(join(checkout, 'agent/package.json'), 'utf8'))
  const pool = poolIn(directory)
  await createFileDriver(driverOptions(directory)).preparePool(pool)
  await (await openRecords(join(directory, 'drbd'))).save(deviceRecordOf(version))
  await writeFile(join(directory, 'lvm-tags.json'), JSON.stringify(tagsOf(poolTags(pool))))
}

/** Reads all files below a directory but those whose name ends so. Directories end with "/". */
export async function readFiles(directory: string, except: string): Promise<Files> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true })
  const kept = entries.filter(({ name }) => !name.endsWith(except))
  const texts = kept.map(async (entry) => {
    const path = join(entry.parentPath, entry.name)
    const name = relative(directory, path)
    if (entry.isDirectory()) return [`${name}/`, ''] as const
    return [name, (await readFile(path, 'utf8')).replaceAll(directory, DIRECTORY)] as const
  })

  return Object.fromEntries(await Promise.all(texts))
}

/** Puts files below a directory. */
export async function putFiles(files: Files, directory: string): Promise<void> {
  for (const [name, text] of Object.entries(files)) {
    const path = join(directory, name)
    await mkdir(name.endsWith('/') ? path : dirname(path), { recursive: true })
    if (!name.endsWith('/')) await writeFile(path, text.replaceAll(DIRECTORY, directory))
  }
}
