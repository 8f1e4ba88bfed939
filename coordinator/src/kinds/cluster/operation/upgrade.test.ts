/**
 * Operations that an earlier version started must finish. The coordinator of commit e274214e wrote
 * these stores while it ran `SCENARIOS`: one at each stage, one for each dead node that it waited
 * on forever, and the overlapping operations that it allowed.
 */

import { readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { PREVIOUS_RELEASE } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { expectRecovered, keepsData } from '../../../testing/operations/checks.ts'
import { loadCluster, type StoredCluster } from '../../../testing/operations/index.ts'

const recorded = readFileSync(new URL('testdata/schema-18.json.gz', import.meta.url))

// The nodes' agents have been upgraded, or they would get no work.
const stores: Record<string, StoredCluster> = JSON.parse(
  gunzipSync(recorded)
    .toString()
    .replaceAll(/(?<=agentVersion\\":\\")[\d.]+/g, PREVIOUS_RELEASE.version),
)

it.each(Object.entries(stores))(
  'an upgraded coordinator finishes an operation that an earlier version started: %s',
  (name, stored) => {
    const { settle, state } = loadCluster(stored, keepsData)
    const running = state.runningOperations()
    settle()
    expect(state.runningOperations()).toEqual([])
    expectRecovered(state)
    expect(state.table('volumeExport').size).toBe(0)
    for (const { phase } of state.diskTasks.values()) expect(phase).toBe('Done')
    const phases = running.map(({ meta }) => state.operations.get(meta.name)!.phase)
    if (name.includes('removed')) expect(phases).toEqual(['Failed'])
    else if (!name.includes('stuck')) expect(phases).toEqual(running.map(() => 'Succeeded'))
  },
)
