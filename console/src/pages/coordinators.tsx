/** The page that shows the status of coordinators and etcd members, and a cluster shutdown. */
import type {
  ArchiveKeeper,
  ArchiveStatus,
  ClusterShutdown,
  ClusterStatus,
  CoordinatorMember,
  StoreMember,
} from '@keelson/shared/model'
import { getClusterStatus } from '@keelson/shared/web'
import type { ComponentChildren, JSX } from 'preact'
import {
  ActionButtons,
  FORGET_COORDINATOR,
  SHUT_DOWN_CLUSTER,
  START_CLUSTER,
} from '../actions/index.ts'
import { type Column, CopyCommand, QueryView, Section, State, Table } from '../components/index.ts'
import { useQuery } from '../data/index.ts'
import { bytes } from '../format.ts'
import { routeHref } from '../route.ts'

/** Coordinators come and go without a change to any record. */
const REFRESH_MS = 3_000

interface Row extends Pick<CoordinatorMember, 'address' | 'node' | 'version'> {
  readonly role: 'Leader' | 'Standby' | 'Down'
}

function nodeLink({ node }: Pick<Row, 'node'>): ComponentChildren {
  return node ? <a href={routeHref('hosts', node)}>{node}</a> : '–'
}

const COORDINATORS: readonly Column<Row>[] = [
  ['Address', ({ address }) => address, 'strong'],
  ['State', ({ role }) => <State tone={role === 'Down' ? 'bad' : 'ok'}>{role}</State>],
  ['Node', nodeLink],
  ['Version', ({ version }) => version],
  [
    '',
    ({ address, role }) =>
      role === 'Down' && (
        <ActionButtons
          actions={[FORGET_COORDINATOR]}
          rows={[{ meta: { name: address } }]}
          noun="coordinator"
          small
        />
      ),
    'row-actions',
  ],
]

const MEMBERS: readonly Column<StoreMember>[] = [
  ['Endpoint', ({ endpoint }) => endpoint, 'strong'],
  [
    'State',
    ({ leader, problem }) =>
      problem ? (
        <State tone="bad">Unhealthy</State>
      ) : (
        <State tone="ok">{leader ? 'Leader' : 'Follower'}</State>
      ),
  ],
  ['Node', nodeLink],
  ['Version', ({ version }) => version || '–'],
  ['Size', ({ sizeBytes, version }) => (version ? bytes(sizeBytes) : '–'), 'num'],
  ['Quota', ({ quotaBytes }) => (quotaBytes ? bytes(quotaBytes) : '–'), 'num'],
  ['Problem', ({ problem }) => problem || '–'],
]

const KEEPERS: readonly Column<ArchiveKeeper>[] = [
  ['Node', nodeLink, 'strong'],
  ['State', ({ phase }) => <State tone={phase === 'Current' ? 'ok' : 'bad'}>{phase}</State>],
  ['Size', ({ sizeBytes }) => (sizeBytes ? bytes(sizeBytes) : '–'), 'num'],
  ['Problem', ({ message }) => message || '–'],
]

function StateArchive({ keepers, problem, recoverable }: ArchiveStatus): JSX.Element {
  return (
    <div class="grid">
      <Section title="State archive">
        <p class={recoverable ? 'note' : 'note warn'}>
          {recoverable
            ? 'If the store is lost, the cluster state can be recovered from these nodes.'
            : `The archive is not current: ${problem}.`}
        </p>
        <Table caption="Archive keepers" columns={KEEPERS} rows={keepers} empty="None." />
      </Section>
    </div>
  )
}

function rowsOf({
  coordinators,
  leader,
  missingCoordinators = [],
  version,
}: ClusterStatus): readonly Row[] {
  const running = coordinators.length > 0 ? coordinators : [{ address: leader, version }]
  return [
    ...running.map((one): Row => ({ ...one, role: one.address === leader ? 'Leader' : 'Standby' })),
    ...missingCoordinators.map((one): Row => ({ ...one, role: 'Down' })),
  ]
}

function describeShutdown({ pending }: ClusterShutdown): string {
  return pending.length > 0
    ? `The cluster is shutting down. Keep the servers on: ${pending.join(', ')}.`
    : 'The cluster is shut down, and the servers can be powered off. VMs stay off until you start it.'
}

export function Coordinators(): JSX.Element {
  const answer = useQuery(getClusterStatus, {}, { on: ['node'], everyMs: REFRESH_MS })
  const split = answer.value?.status?.findings?.find(({ reason }) => reason === 'StoreSplit')
  const { archive, shutdown } = answer.value?.status ?? {}
  return (
    <div class="page">
      <header class="title">
        <h1>Control plane</h1>
        <span class="acts">
          {answer.value && (
            <ActionButtons
              actions={[shutdown ? START_CLUSTER : SHUT_DOWN_CLUSTER]}
              rows={[{ meta: { name: '' } }]}
              noun="cluster"
            />
          )}
          <CopyCommand command="keelson cluster coordinator list" />
        </span>
      </header>
      {shutdown && (
        <p class="note warn" role="status">
          {describeShutdown(shutdown)}
        </p>
      )}
      {split && (
        <p class="note warn">
          {split.summary}: {split.effect}.
        </p>
      )}
      <div class="grid">
        <Section title="Coordinators">
          <QueryView of={answer}>
            {({ status }) =>
              status && (
                <Table caption="Coordinators" columns={COORDINATORS} rows={rowsOf(status)} />
              )
            }
          </QueryView>
        </Section>
      </div>
      <div class="grid">
        <Section title="etcd members">
          <QueryView of={answer}>
            {({ status }) => (
              <Table
                caption="etcd members"
                columns={MEMBERS}
                rows={status?.storeMembers ?? []}
                empty="None. The coordinator uses its embedded store, so it has no standby."
              />
            )}
          </QueryView>
        </Section>
      </div>
      {archive && <StateArchive {...archive} />}
    </div>
  )
}
