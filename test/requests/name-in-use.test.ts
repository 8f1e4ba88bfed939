/**
 * A request that captures or copies data does so, or fails. The methods and their fields come from
 * the API's descriptors, so a new one fails here until `name-in-use-cases.ts` classifies it.
 */
import { CODES } from '@keelson/shared/errors'
import { type DescField, type DescMessage, descriptors, ScalarType } from '@keelson/shared/fields'
import { optionsOf } from '@keelson/shared/proto-options'
import { describe, expect, it } from 'vitest'
import { isRead } from '../../coordinator/src/api/roles.ts'
import { type BackupCluster, startBackupCluster } from './backup-cluster.ts'
import { createBackupStore } from './backup-store.ts'
import {
  COPY_CASES,
  type CopyCase,
  createSources,
  OTHER_FIELDS,
  OTHER_METHODS,
} from './name-in-use-cases.ts'

const HOLDS_DATA = /^(Backup|Image|Snapshot|VirtualMachine|VmSnapshot|Volume)$/
/** By the API's naming rules, these never create an object. */
const CREATES_NOTHING = /^(Delete|Report|Set|Update)[A-Z]/
/** Without a reference to an object, these mean the same in every request. */
const COMMON_FIELD = /Request\.(expected_uid|expected_source_uid|name|tenant)$/

const METHODS = [...descriptors().files]
  .flatMap(({ services }) => services)
  .filter(({ typeName }) => typeName.startsWith('keelson.v1.'))
  .flatMap(({ methods }) => methods)
  .filter(({ name }) => !isRead(name) && !CREATES_NOTHING.test(name))

const COPYING = new Set(COPY_CASES.map(({ method }) => method))

function wordsOf(lists: Readonly<Record<string, string>>): string[] {
  return Object.values(lists).flatMap((list) => list.trim().split(/\s+/))
}

/** The text and bytes fields of a message, and of all messages in it. */
function textFieldsOf(request: DescMessage): DescField[] {
  const types = new Set([request])
  const found: DescField[] = []
  for (const type of types) {
    for (const field of type.fields.filter(({ fieldKind }) => fieldKind !== 'map')) {
      if (field.message) types.add(field.message)
      if (field.scalar === ScalarType.STRING || field.scalar === ScalarType.BYTES) found.push(field)
    }
  }

  return found
}

/** The fields of a creating method that could name where its data comes from. */
function possibleSources(method: string, request: DescMessage): string[] {
  return textFieldsOf(request).flatMap((field) => {
    const path = `${field.parent.name}.${field.name}`
    const { references } = optionsOf(field)
    if (references) return HOLDS_DATA.test(references) ? [path] : []
    return COPYING.has(method) && !COMMON_FIELD.test(path) ? [path] : []
  })
}

describe('the cases', () => {
  it('classify every changing method of the API, once', () => {
    const classified = [...COPYING, ...wordsOf(OTHER_METHODS)]
    expect(classified.sort()).toEqual(METHODS.map(({ name }) => name).sort())
  })

  it('use every field from which a creating method can take data', () => {
    const known = new Set([
      ...wordsOf(OTHER_FIELDS),
      ...COPY_CASES.flatMap(({ method, sources }) => sources.map((path) => `${method}:${path}`)),
    ])

    const isKnown = (method: string, path: string): boolean =>
      [`${method}:${path}`, path, path.replace(/\..*/, '.*')].some((one) => known.has(one))

    const unknown = METHODS.filter(({ name }) => COPYING.has(name) || name.startsWith('Create'))
      .flatMap(({ input, name }) => possibleSources(name, input).map((path) => ({ name, path })))
      .filter(({ name, path }) => !isKnown(name, path))

    expect(unknown).toEqual([])
  })
})

/** Sends the request. The refusal of a batch's item is raised like any other. */
async function send(
  cluster: BackupCluster,
  { method, request }: CopyCase,
  idempotencyKey?: string,
): Promise<object> {
  const options = idempotencyKey ? { idempotencyKey } : {}
  const response = await cluster.call(method, request, undefined, options)
  const { results = [] } = response as { results?: { code: number; message: string }[] }
  for (const { code, message } of results.filter((result) => result.code !== 0)) {
    throw { code: Object.entries(CODES).find(([, number]) => number === code)![0], message }
  }

  return response
}

/** The operation that a response names, and the UIDs of its objects. */
function resultOf(response: object): string[] {
  const { operation } = response as { readonly operation?: string }
  const items = Object.values(response).flat() as ({ meta?: { uid: string } } | undefined)[]
  return [operation || [], ...items.map((item) => item?.meta?.uid ?? [])].flat()
}

async function expectRefused(cluster: BackupCluster, one: CopyCase): Promise<void> {
  const { revision } = cluster.state

  for (const key of [undefined, 'another']) {
    await expect(send(cluster, one, key)).rejects.toMatchObject({
      code: 'ALREADY_EXISTS',
      message: expect.stringMatching(/ "new[\w-]*" already exists, created [1-9]\d*s ago$/),
    })
  }

  expect(cluster.state.revision).toBe(revision)
}

const start = (): Promise<BackupCluster> =>
  startBackupCluster(createBackupStore(), 1, ['volumeExport', 'volumeImport'])

it.each(COPY_CASES)('a repeated $method from $sources copies nothing, and says so', async (one) => {
  await using cluster = await start()
  await createSources(cluster)

  const first = await send(cluster, one, 'first')
  await cluster.wait(3)
  await one.finish?.(cluster, first)
  await cluster.wait(6)

  // The coordinator does not see a guest's writes, so any later time is a changed source.
  if (one.isRepeatable) await send(cluster, one)
  else await expectRefused(cluster, one)

  await one.replace?.(cluster)
  await expectRefused(cluster, one)
  expect(cluster.problems).toEqual([])
})

// A batch takes no key, and the session of an import is a secret that is not stored.
const WITH_KEY = COPY_CASES.filter(({ method }) => !/^(Batch|Import)/.test(method))

it.each(WITH_KEY)(
  'a retry of $method from $sources with its key gets the first result',
  async (one) => {
    await using cluster = await start()
    await createSources(cluster)

    const first = await send(cluster, one, 'first')
    await cluster.wait(6)
    await cluster.failOver()

    expect(resultOf(first)).not.toEqual([])
    expect(resultOf(await send(cluster, one, 'first'))).toEqual(resultOf(first))
  },
)
