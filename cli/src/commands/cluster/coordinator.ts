/**
 * `keelson cluster coordinator`: list the coordinators, or forget one that is permanently gone.
 * The verbs that log in to the servers are in `lifecycle`.
 */
import { ClusterServiceService, type ClusterStatus, CoordinatorMember } from '@keelson/shared/api'
import { type Column, count, renderTable } from '../../output/index.ts'
import { outcomeView, requireResponseField } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, type VerbGroup } from '../../verb/index.ts'
import { add, migrate, remove, replace } from './lifecycle/index.ts'

interface Row extends CoordinatorMember {
  readonly role: 'leader' | 'standby' | 'down'
  /** Changes that a standby has yet to read. */
  readonly behind: string
}

/** Columns of the coordinator table. */
export const coordinatorColumns: readonly Column<Row>[] = [
  { title: 'ADDRESS', cell: ({ address }) => address },
  { title: 'ROLE', cell: ({ role }) => role, tone: (text) => (text === 'down' ? 'bad' : 'plain') },
  { title: 'VERSION', cell: ({ version }) => version },
  { title: 'SCHEMA', cell: ({ recordForm }) => count(recordForm), right: true, wide: true },
  { title: 'BEHIND', cell: ({ behind }) => behind, right: true },
  { title: 'NODE', cell: ({ node }) => node ?? '' },
]

/** The running coordinators, followed by those that are down. */
export function coordinatorRows(cluster: ClusterStatus): readonly Row[] {
  const running = cluster.coordinators.map((one): Row => {
    if (one.address === cluster.leader) return { ...one, role: 'leader', behind: '' }

    const behind = count(Math.max(0, Number(cluster.revision - one.revision)))
    return { ...one, role: 'standby', behind: one.revision === 0n ? 'all' : behind }
  })

  const down = cluster.missingCoordinators.map((one): Row => ({ ...one, role: 'down', behind: '' }))
  return [...running, ...down]
}

const list = defineVerb({
  name: 'list',
  summary: 'list the coordinators, including those that are down',
  examples: ['cluster coordinator list', 'cluster coordinator list -o json'],
  async run({ session }) {
    const client = await session.client()
    const { status } = await client.call(ClusterServiceService.getClusterStatus, {})
    const cluster = requireResponseField(status, 'status')

    // A coordinator with the embedded store lists no members.
    const only = { ...cluster, address: cluster.leader }
    const coordinators = cluster.storeEngine === 'etcd' ? cluster.coordinators : [only]
    const rows = coordinatorRows({ ...cluster, coordinators })
    await session.print({
      json: {
        coordinators: rows.map((row) => ({
          ...(CoordinatorMember.toJSON(row) as object),
          role: row.role,
        })),
      },
      names: rows.map(({ address }) => `coordinator/${address}`),
      human: (style) => renderTable(coordinatorColumns, rows, style),
    })

    for (const { address } of cluster.missingCoordinators) {
      session.progress.note(
        `if it is permanently gone: keelson cluster coordinator remove ${address}, or with your own etcd: keelson cluster coordinator delete ${address}`,
      )
    }

    for (const { endpoint, problem } of cluster.storeMembers) {
      if (problem !== '') session.progress.note(`etcd member ${endpoint}: ${problem}`)
    }
  },
})

const forget = defineVerb({
  name: 'delete',
  summary: 'forget a coordinator that is permanently gone',
  description:
    'It is no longer reported as down, and clients drop its learned address. This does not remove ' +
    'an etcd member. A coordinator that starts again rejoins automatically.',
  args: { address: argument('HOST:PORT, as in "cluster coordinator list"') },
  flags: mutationFlags,
  examples: [
    'cluster coordinator delete 10.0.0.3:7443 --dry-run',
    'cluster coordinator delete 10.0.0.3:7443',
  ],
  async run({ args: { address }, flags: { dryRun }, session }) {
    const client = await session.client()
    await client.call(ClusterServiceService.forgetCoordinator, { address, dryRun })
    await session.print(
      outcomeView(`coordinator/${address}`, dryRun ? 'would be forgotten' : 'forgotten', {}),
    )
  },
})

export const coordinator: VerbGroup = {
  name: 'coordinator',
  summary: 'list, add, replace and remove coordinators',
  verbs: [list, add, replace, remove, forget, migrate],
}
