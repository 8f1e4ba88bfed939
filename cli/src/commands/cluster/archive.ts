/** `keelson cluster archive` and `archive-key`: show who keeps the commit log, or print its key. */
import {
  type ArchiveKeeper,
  ArchiveKeeperPhase,
  ArchiveStatus,
  ClusterServiceService,
  RevealArchiveKeyResponse,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { type Column, describe, size } from '../../output/index.ts'
import { defineGroup, defineVerb } from '../../verb/index.ts'

const PHASES: Readonly<Partial<Record<ArchiveKeeperPhase, string>>> = {
  [ArchiveKeeperPhase.ARCHIVE_KEEPER_PHASE_CURRENT]: 'Current',
  [ArchiveKeeperPhase.ARCHIVE_KEEPER_PHASE_BEHIND]: 'Behind',
  [ArchiveKeeperPhase.ARCHIVE_KEEPER_PHASE_FAILED]: 'Failed',
  [ArchiveKeeperPhase.ARCHIVE_KEEPER_PHASE_OFFLINE]: 'Offline',
}

/** Columns of the table of keepers. */
export const keeperColumns: readonly Column<ArchiveKeeper>[] = [
  { title: 'NODE', cell: ({ node }) => node },
  {
    title: 'PHASE',
    cell: ({ phase }) => PHASES[phase] ?? 'Unknown',
    tone: (text) => (text === 'Current' ? 'good' : 'bad'),
  },
  { title: 'SIZE', cell: ({ sizeBytes }) => (sizeBytes ? size(sizeBytes) : ''), right: true },
  { title: 'PROBLEM', cell: ({ message }) => message },
]

/** Whether the state could be recovered from the nodes, in one line. */
export function summarizeArchive({ keepers, problem, recoverable }: ArchiveStatus): string {
  if (!recoverable) return `not current: ${problem}`

  const current = keepers.filter(({ phase }) => PHASES[phase] === 'Current')
  return `recoverable, current on ${current.length} of ${keepers.length} nodes`
}

const show = defineVerb({
  name: 'show',
  summary: 'show which nodes keep the archive, and how current it is',
  examples: ['cluster archive show', 'cluster archive show -o json'],
  async run({ session }) {
    const client = await session.client()
    const { status } = await client.call(ClusterServiceService.getClusterStatus, {})
    const archive = status?.archive
    if (!archive) {
      throw new KeelsonError('FAILED_PRECONDITION', 'the coordinator reports no state archive', {
        details: ['it takes a leader of version 0.6.0 or later, and a token without a tenant'],
      })
    }

    await session.print({
      json: ArchiveStatus.toJSON(archive),
      names: archive.keepers.map(({ node }) => `node/${node}`),
      human({ paint }) {
        const description = describe(paint)
        description.fields([['State archive', summarizeArchive(archive)]])
        if (archive.keepers.length === 0) return description.text()

        description.section('Keepers:', (inner) => inner.table(keeperColumns, archive.keepers))
        return description.text()
      },
    })
  },
})

const exportKey = defineVerb({
  name: 'export',
  summary: 'print the key of the archive',
  description:
    'With the key, cluster restore recovers the cluster state from the nodes. It is as secret ' +
    'as a backup, which contains it too. A CA rotation replaces it.',
  examples: ['cluster archive-key export'],
  async run({ session }) {
    const client = await session.client()
    const response = await client.call(ClusterServiceService.revealArchiveKey, {})
    await session.print({
      json: RevealArchiveKeyResponse.toJSON(response),
      names: ['cluster/archive'],
      human: () => `${response.key}\n`,
    })
  },
})

/** `cluster archive`. */
export const archive = defineGroup('archive', "inspect the nodes' archive of the cluster state", [
  show,
])

/** `cluster archive-key`. */
export const archiveKey = defineGroup('archive-key', 'get the key of the state archive', [
  exportKey,
])
