/** `keelson pool`: manage storage pools. */

import { defineNoun, metricsVerbs, nodeScopedAddress } from '../../noun/index.ts'
import { checkLostResourceFlags, defineGroup, lostResourceFlags, text } from '../../verb/index.ts'
import { create } from './create.ts'
import { recoveryKey, unlock } from './encryption.ts'
import { poolKind, poolProblems } from './kind.ts'
import { migrate } from './migrate.ts'
import { restore } from './restore.ts'
import { update } from './update.ts'
import { waitForPool } from './wait.ts'

export { poolKind, poolProblems } from './kind.ts'

export const pool = defineNoun(
  'manage storage pools',
  {
    resource: 'StoragePool',
    kind: poolKind,
    title: 'storage pools',
    example: 'n1/local',
    address: nodeScopedAddress('pool'),
    list: {
      filters: { node: text('name', 'only pools of this node', { complete: 'node' }) },
      examples: ['pool list', 'pool list --node n1', 'pool list -l tier=gold -o json'],
      warningsOf: poolProblems,
    },
    show: {
      summary: 'show a storage pool',
      examples: ['pool show local', 'pool show local --node n1'],
    },
    remove: {
      summary: 'delete an empty or permanently lost storage pool',
      description:
        "Fails while the pool holds replicas or snapshots. A file pool's directory and " +
        'unrelated files in it are kept. Use --lost for a permanently lost pool: its replicas ' +
        'are removed from the cluster state and rebuilt elsewhere if other replicas exist.',
      flags: lostResourceFlags('pool'),
      examples: [
        'pool delete local --node n1',
        'pool delete n1/local --dry-run',
        'pool delete n1/fast --lost --dry-run',
      ],
      check: (values) =>
        void checkLostResourceFlags(values as { lost: boolean; acceptDataLoss: boolean }),
      // No agent has to remove a lost pool, so the deletion is complete with the response.
      isGone: ({ lost }) => lost === true,
    },
    wait: waitForPool,
    manifest: {},
  },
  [
    create,
    update,
    metricsVerbs({ kind: poolKind, example: 'n1/local' }),
    migrate,
    restore,
    defineGroup('recovery-key', "show an encrypted pool's recovery key", [recoveryKey]),
    unlock,
  ],
)
