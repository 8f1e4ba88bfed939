/** Restores the state of a test cluster without a log, and continues from it. */
import { restoredWithoutLog } from '../../coordinator/src/kinds/index.ts'
import type { Records, TestCluster } from './cluster.ts'

/** No agent is connected afterward. */
export function restoreBackup(cluster: TestCluster, backup: Records): Promise<void> {
  const edit = restoredWithoutLog({ keepsTokens: true })
  return cluster.restart(new Map([...backup].map(([key, text]) => [key, edit(key, text)!])))
}

/** The end of the hold ends the sessions, so the agents connect again. */
export async function acceptDifferences(cluster: TestCluster): Promise<void> {
  await cluster.call('AcceptDifferences', {})
  await cluster.connect()
}
