/** Measures how long events such as a node joining a large cluster block the main thread. */
import assert from 'node:assert/strict'
import { randomUUID } from 'node:crypto'
import { type Command, decide } from '@keelson/coordinator/kinds'
import { isCode } from '@keelson/shared/errors'
import { createFleetView, fleetView } from '../../../coordinator/src/placement/view/index.ts'
import {
  createClusterState,
  parseRecordKey,
  RECORD_SCHEMAS,
  type Write,
} from '../../../coordinator/src/state/index.ts'
import type { Note } from '../figures.ts'
import { median, timed } from '../measure.ts'
import { hostName, largeCluster } from './state.ts'

const HOSTS = 10_000
const ROUNDS = 5
const PAUSE_MS = 100
/** Placeholder credentials: no client connects to this cluster. */
const FOUNDERS = {
  clusterId: 'bench',
  authority: { certificatePem: '', privateKeyPem: '' },
  token: { id: 'none', secretSha256: '' },
}

/** The worst case: its name is the first, so that all other hosts get new rows. */
export async function benchJoining(note: Note): Promise<void> {
  const state = createClusterState()
  const write = (one: Write) => state.apply([one], state.revision + 1)
  for (const [key, text] of largeCluster(HOSTS, FOUNDERS)) {
    const { id, kind } = parseRecordKey(key)
    write({ kind, id, value: RECORD_SCHEMAS.decode(kind, id, text) } as Write)
  }

  const model = fleetView(state).nodes[0]!
  const [incrementalMs, rebuildMs]: [number[], number[]] = [[], []]
  for (let round = 0; round < ROUNDS; round++) {
    const name = `a-${round}`
    write({ kind: 'node', id: name, value: { ...model, meta: { ...model.meta, name } } })
    incrementalMs.push(await timed(() => fleetView(state)))
    rebuildMs.push(await timed(() => createFleetView(state)))
  }

  note({
    name: 'placement takes in a host beside 10,000, and reads all records anew',
    value: median(incrementalMs),
    peer: median(rebuildMs),
    unit: 'ms',
    better: 'lower',
  })

  const run = (type: Command['type'], fields: object) => {
    const stamp = { now: Date.now(), actor: 'user/bench', uid: randomUUID() }
    return decide(state, { type, stamp, ...fields } as unknown as Command)
  }

  const holds = async (what: string, work: (round: number) => unknown) => {
    const tookMs: number[] = []
    for (let round = 0; round < ROUNDS; round++) tookMs.push(await timed(() => work(round)))
    const name = `beside 10,000 hosts: ${what}`
    note({ name, value: median(tookMs), unit: 'ms', better: 'lower', goal: PAUSE_MS })
  }

  await holds('the drain of one is planned', (round) =>
    run('DrainNode', { node: hostName(round), concurrency: 0 }),
  )
  await holds('a volume is refused, with what would help', () => {
    const spec = { sizeBytes: 2 ** 42, storageClass: '', pool: '', replicas: 1, nodes: [] }
    const fields = { name: 'large', labels: {}, spec: { ...spec, sourceSnapshot: '' } }
    assert.throws(
      () => run('CreateVolume', fields),
      (error) => isCode(error, 'RESOURCE_EXHAUSTED'),
    )
  })
  await holds('placement takes in a policy', (round) => {
    const policy = { scope: 'Cluster', name: '', version: 0, weights: {}, guarantees: [] }
    const changed = { ...policy, cpuOvercommitPercent: 200 + round }
    const { writes } = run('SetPolicy', { expectedVersion: round, policy: changed })
    state.apply(writes, state.revision + 1)
    fleetView(state)
  })
}
