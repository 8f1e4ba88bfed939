/**
 * Coordinators of two versions on one real etcd. The newer one keeps a tier with each class, and
 * settings of replication; the older one has never heard of either.
 */
import { createLogger } from '@keelson/shared/logging'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { updateReplicationSettingsCommand } from '../kinds/index.ts'
import { createClassCommand } from '../kinds/storage/class/fixture.ts'
import { createRecordSchemas, type RecordSchemas } from '../state/index.ts'
import { checkSchemaVersions, stateCopier } from '../store/commit/index.ts'
import { startEtcd, type TestEtcd } from '../store/etcd/fixture.ts'
import { createEtcdClient, createSharedStore, findLeader, readAll } from '../store/index.ts'
import { DEFAULT_LIMITS, startTerms, type Terms } from './terms.ts'

const OLD = createRecordSchemas([])
const NEW = createRecordSchemas([
  { adds: ['settings'] },
  {
    kinds: ['class'],
    upgrade: (value) => ({ tier: 'none', ...(value as object) }),
    downgrade: (value) => ({ ...(value as object), tier: undefined }),
  },
])

const SETTLE_MS = 2_000

let etcd: TestEtcd
let client: Awaited<ReturnType<typeof createEtcdClient>>
beforeAll(async () => {
  etcd = await startEtcd()
  client = await createEtcdClient({ endpoints: [etcd.endpoint], prefix: '/versions' })
})
afterAll(async () => {
  client.close()
  await etcd[Symbol.asyncDispose]()
})

const parts = { clock: systemClock, rng: systemRng }

/** Resolves when it leads. */
function start(name: string, forms: RecordSchemas): Promise<Terms> {
  const checkRecords = (get: Parameters<typeof checkSchemaVersions>[0]) =>
    checkSchemaVersions(get, forms)

  const options = { ...parts, name, version: '', recordForm: forms.newest, checkRecords }
  const copier = stateCopier(forms)
  return startTerms({
    ...parts,
    log: createLogger({ process: 'coordinator', write: () => undefined }),
    limits: { ...DEFAULT_LIMITS, formSettleMs: SETTLE_MS },
    checked: true,
    forms,
    openStore: (signal) => createSharedStore(client, { ...options, copier }).lead(signal),
    createAuthority: async () => ({ certificatePem: 'certificate', privateKeyPem: 'private' }),
  })
}

const createClass = ({ current }: Terms, name: string) => {
  const { admission, pipeline } = current()
  const spec = { replicas: 1, pool: '', poolKinds: [], poolSelector: '' }
  const domain = { failureDomain: '', failureDomainMode: 'Same' } as const
  const named = { name, labels: {}, dryRun: false }
  return pipeline.submit(createClassCommand(admission, 'user/ada', named, { ...spec, ...domain }))
}

const changeSettings = ({ current }: Terms, dryRun = false) => {
  const { admission, pipeline } = current()
  const change = { dryRun, settings: { resyncsPerNode: 3 } }
  return pipeline.submit(updateReplicationSettingsCommand(admission, 'user/ada', change))
}

/** Texts of what is stored, by key. */
const stored = async ({ current }: Terms) =>
  Object.fromEntries(
    (await readAll(current().store, '')).records.map((one) => [one.key, one.value]),
  )

/** Waits until the leader has looked so many times at who is there. */
const looks = ({ current }: Terms, passes: number) =>
  expect
    .poll(
      () =>
        current()
          .controllers.status()
          .find(({ name }) => name === 'record-forms')?.passes,
    )
    .toBeGreaterThanOrEqual(passes)

it("a coordinator of an older version can still become leader until the store's schema is upgraded", async () => {
  const first = await start('old', OLD)
  await createClass(first, 'a')

  const upgraded = start('new', NEW)
  await first.stop()

  const newer = await upgraded

  // The other one was only restarted.
  const restarted = start('old', OLD)
  await createClass(newer, 'b')
  await looks(newer, 3)

  // Neither in earnest nor on trial, and without harm to what follows.
  const tooEarly = { code: 'FAILED_PRECONDITION' }
  await expect(changeSettings(newer, true)).rejects.toMatchObject(tooEarly)
  await expect(changeSettings(newer)).rejects.toMatchObject(tooEarly)
  expect(newer.current().pipeline.state.classes.get('a')).toMatchObject({ tier: 'none' })

  const texts = Object.values(await stored(newer))
  expect(texts.filter((text) => !text.startsWith('{"v":1,'))).toEqual([])
  await newer.stop()

  const older = await restarted
  expect(older.current().pipeline.state.classes.sortedIds()).toEqual(['a', 'b'])

  const again = start('new', NEW)
  await older.stop()

  const last = await again
  await expect
    .poll(async () => (await stored(last))['cluster/info'])
    .toContain('"forms":{"oldest":3,"written":3}')

  const { 'authority/ca': authority, 'class/a': a, 'class/b': b } = await stored(last)
  expect([a, b, authority].map((text) => JSON.parse(text!).v)).toEqual([3, 3, 1])
  expect(JSON.parse(a!).r.tier).toBe('none')

  await changeSettings(last)
  expect(await stored(last)).toHaveProperty('settings/replication')

  const refused = { code: 'FAILED_PRECONDITION', reason: 'newer-records' }
  await expect(start('old', OLD)).rejects.toMatchObject(refused)
  expect(await findLeader(client)).toBe('new')
  await last.stop()
  await expect(start('old', OLD)).rejects.toMatchObject(refused)
  expect(await findLeader(client)).toBeUndefined()
})
