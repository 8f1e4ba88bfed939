/** What a host that joins a large cluster costs the next decision. */
import { createFleetView, fleetView } from '../../../coordinator/src/placement/view/index.ts'
import {
  createClusterState,
  parseRecordKey,
  RECORD_FORMS,
  type Write,
} from '../../../coordinator/src/state/index.ts'
import type { Note } from '../figures.ts'
import { median, timed } from '../measure.ts'
import { largeCluster } from './state.ts'

const HOSTS = 10_000
const ROUNDS = 5
/** Nobody dials it. */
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
    write({ kind, id, value: RECORD_FORMS.decode(kind, id, text) } as Write)
  }
  const model = fleetView(state).nodes[0]!
  const [keptMs, anewMs]: [number[], number[]] = [[], []]
  for (let round = 0; round < ROUNDS; round++) {
    const name = `a-${round}`
    write({ kind: 'node', id: name, value: { ...model, meta: { ...model.meta, name } } })
    keptMs.push(await timed(() => fleetView(state)))
    anewMs.push(await timed(() => createFleetView(state)))
  }
  note({
    name: 'placement takes in a host beside 10,000, and reads all records anew',
    ...{ value: median(keptMs), peer: median(anewMs), unit: 'ms', better: 'lower' },
  })
}
