/**
 * Mirrors of every kind equal a fresh list after random requests, disconnects and leader changes.
 * ROUNDS sets the length of the run, and SEED its seed.
 */
import { setMaxListeners } from 'node:events'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { sameData } from '@keelson/shared/model'
import { seededRng } from '@keelson/shared/runtime'
import { expect, it } from 'vitest'
import { KINDS } from '../../coordinator/src/kinds/index.ts'
import { startCluster, type TestCluster } from './cluster.ts'
import { createDraw, TENANTS } from './draw.ts'
import { createEveryKind } from './every-kind.ts'
import {
  type Item,
  type Link,
  listItems,
  type Mirror,
  mirrorByLibrary,
  mirrorByManual,
  type Scope,
} from './mirror.ts'
import { randomRequest } from './random-requests.ts'

const SEED = Number(process.env.SEED ?? 1)
const ROUNDS = Number(process.env.ROUNDS ?? 8)

const SCOPES: readonly Scope[] = KINDS.flatMap(({ resource, tenancy }) => {
  if (!resource) return []

  const all: Scope = { resource: resource.message, tenant: '', labelSelector: '' }
  return tenancy ? [all, { ...all, tenant: 'shop', labelSelector: 'app=a' }] : [all]
})

/** Without the time of the last heartbeat, and the tenant that a namesake adds to a short name. */
function comparable(items: Iterable<Item>): unknown {
  const byName = Object.fromEntries(Array.from(items, (one) => [one.meta.qualifiedName, one]))
  const text = JSON.stringify(byName, (key, value) => {
    if (key === 'lastSeenAt') return undefined
    if (typeof value === 'bigint') return String(value)
    return typeof value === 'string' ? value.replace(/(shop|bank)(-dev)?\/|\//g, '') : value
  })

  return JSON.parse(text)
}

/** Collects the changes of a spec that `expected_generation` would not notice. */
function noteUncountedChanges({ term }: TestCluster, found: unknown[]): void {
  const kinds = new Set(KINDS.map(({ resource }) => resource?.kind))
  term().pipeline.feed.subscribe(({ changes }) => {
    for (const change of changes.filter(({ kind }) => kinds.has(kind))) {
      const [before, after] = [change.before, change.value] as unknown as (Item | undefined)[]
      if (!before || before.meta.generation !== after?.meta.generation) continue
      if (!sameData(before.spec, after.spec)) found.push([change.kind, before.spec, after.spec])
    }
  })
}

it(`a client that lists and then watches misses no change of any resource kind, seed ${SEED}`, async () => {
  await using cluster = await startCluster({ checked: false })
  const end = new AbortController()
  using _ = { [Symbol.dispose]: () => end.abort() }
  const { signal } = end
  setMaxListeners(0, signal)

  const rng = seededRng(SEED)
  const link: Link = { cluster, rng, signal, breakChance: 0.2, breaks: 0, isDown: false }
  const problems: unknown[] = []
  for (const name of TENANTS) await cluster.call('CreateTenant', { name, spec: { quota: {} } })
  const clients = SCOPES.map((scope) => {
    const mirrors = [mirrorByManual, mirrorByLibrary].map((run): Mirror => {
      const mirror: Mirror = new Map()
      run(link, scope, mirror).catch((error) => problems.push(error))
      return mirror
    })

    return { scope, mirrors }
  })

  async function sendRandomRequests(): Promise<void> {
    for (let index = 0; index < 45; index++) {
      const tenant = ['', ...TENANTS][index % 3]!
      const request = randomRequest(createDraw(rng, cluster.state, tenant))
      await cluster.call(...request, tenant).catch((error: unknown) => {
        if (!(error instanceof KeelsonError) || isCode(error, 'INTERNAL')) throw error
      })
    }
  }

  async function compare(): Promise<void> {
    link.breakChance = 0

    // Computed fields follow within two seconds of the last change.
    for (let revision = 0; revision !== cluster.state.revision; await cluster.wait(3)) {
      revision = cluster.state.revision
    }

    expect(problems).toEqual([])

    for (const { mirrors, scope } of clients) {
      const fresh = comparable((await listItems(cluster, scope)).items)
      for (const mirror of mirrors) {
        expect(comparable(mirror.values()), JSON.stringify(scope)).toEqual(fresh)
      }
    }

    link.breakChance = 0.2
  }

  noteUncountedChanges(cluster, problems)
  await createEveryKind(cluster)
  await compare()

  const empty = clients.filter(({ mirrors, scope }) => !scope.tenant && mirrors[0]!.size === 0)
  expect(empty).toEqual([])

  for (let round = 0; round < ROUNDS; round++) {
    const changesLeader = round % 2 === 1
    link.isDown = changesLeader && rng.next() < 0.7
    await sendRandomRequests()

    if (changesLeader) {
      await cluster.failOver()
      noteUncountedChanges(cluster, problems)
      link.isDown = false
      await cluster.wait(1)
    }

    await compare()
  }

  expect(link.breaks).toBeGreaterThan(100)
})
