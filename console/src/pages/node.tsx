/** The page of one node: its hardware and the workloads that depend on it. */

import { CONFORMANT, type Node, type NodeSummary, RACK_LABEL } from '@keelson/shared/model'
import { CODE, getNode, serverNow, summarizeNodes } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { ActionButtons, nodeActions } from '../actions/index.ts'
import { Charts } from '../charts/index.ts'
import { CopyCommand, lazy, QueryView, State, toast } from '../components/index.ts'
import { useIdentity, useQuery, whyForbidden } from '../data/index.ts'
import { duration, formatDateTime } from '../format.ts'
import { type HashRoute, routeHref } from '../route.ts'
import { nodeState } from '../status-labels.ts'
import {
  Board,
  Cables,
  DriveBays,
  type Hardware,
  Hypervisor,
  NodeHistory,
  NodeReplicas,
  Pools,
  Power,
  RebootReadiness,
  useHardware,
  usePools,
  Vms,
} from './node/index.ts'

const Nodes = lazy<HashRoute>(async () => (await import('./nodes.tsx')).Nodes)

/** Without a name in the address, shows the node table. */
export function NodePage(address: HashRoute): JSX.Element {
  return address.path[1] ? <NodeDetail {...address} /> : <Nodes {...address} />
}

function NodeDetail({ path: [, name = ''], query }: HashRoute) {
  const answer = useQuery(getNode, { name }, { on: ['node'], everyMs: 30_000 })
  const hardware = useHardware(name)
  const node = answer.value?.node
  if (answer.error?.code === CODE.notFound) return <Unknown name={name} />
  return (
    // Resets the selection and time range for each node.
    <div class={`page ${node && node.status.phase !== 'Online' ? 'stale' : ''}`} key={name}>
      <Title name={name} node={node} hardware={hardware.value} />
      <QueryView of={answer}>{({ node }) => node && <Deviations of={node} />}</QueryView>

      <div class="grid host-a">
        <DriveBays
          host={name}
          chosen={query.get('disk') ?? ''}
          isOnline={node?.status.phase === 'Online'}
        />
        <RebootReadiness host={name} />
      </div>
      <Measured host={name} hardware={hardware.value} />
      {node && <Hypervisor of={node} />}
      {node && <Power of={node} />}
      <div class="grid host-b">
        <Board of={hardware} />
        <Cables of={hardware} />
      </div>
      <div class="grid host-c">
        <Pools host={name} />
        <Vms host={name} />
        <NodeReplicas host={name} />
      </div>
      <NodeHistory host={name} />
    </div>
  )
}

/** Metrics of the node and its pools. */
function Measured({
  hardware,
  host,
}: {
  readonly host: string
  readonly hardware: Hardware | undefined
}) {
  const physical = hardware?.nics?.links.filter(({ kind }) => kind === 'PHYSICAL') ?? []
  const links = physical.map(({ name }) => name)
  const pools = usePools(host).value?.storagePools ?? []
  const ofPools = pools.map(({ meta }) => ({ kind: 'pool', name: `${host}/${meta.name}` }) as const)
  return (
    <div class="grid">
      <Charts of={[{ kind: 'node', name: host, links }, ...ofPools]} />
    </div>
  )
}

function Unknown({ name }: { readonly name: string }) {
  return (
    <div class="page">
      <header class="title">
        <h1>There is no node {name}</h1>
        <a class="button" href={routeHref('racks')}>
          All racks
        </a>
      </header>
    </div>
  )
}

/** The node's summary from its rack, so that both views show the same status. */
function useSummary(name: string, rack: string): NodeSummary | undefined {
  const question = { domains: [rack], withNodes: true }
  const { value } = useQuery(summarizeNodes, question, { on: ['node', 'pool', 'vm'] })
  return value?.domains[0]?.nodes.find((node) => node.name === name)
}

function Title({
  hardware,
  name,
  node,
}: {
  readonly name: string
  readonly node: Node | undefined
  readonly hardware: Hardware | undefined
}) {
  const rack = node?.meta.labels[RACK_LABEL] ?? node?.meta.labels.rack ?? ''
  const summary = useSummary(name, rack)
  const [tone, word] = summary ? nodeState(summary) : []
  const { maintenanceUntil, offlineSince, phase } = node?.status ?? {}
  const uptime = hardware?.readings?.uptimeSeconds
  const facts = [
    hardware?.system?.product,
    maintenanceUntil !== undefined && `maintenance until ${formatDateTime(maintenanceUntil)} UTC`,
    phase === 'Offline' &&
      'unreachable for ' +
        `${offlineSince === undefined ? 'some time' : duration(serverNow() - offlineSince)}, ` +
        'showing its last known state',
    phase === 'Online' && uptime !== undefined && `up ${duration(uptime * 1_000)}`,
  ]

  return (
    <header class="title">
      <h1>{name}</h1>
      {tone && <State tone={tone}>{word}</State>}
      <span class="sub">
        <a href={`${routeHref('racks')}?${new URLSearchParams({ host: name, rack })}`}>
          {rack || 'No rack'}
        </a>
        {facts.filter(Boolean).map((fact) => ` · ${fact}`)}
      </span>
      <span class="acts">
        {node && <ActionButtons actions={nodeActions(node)} rows={[node]} noun="node" />}
        <DrainLink host={name} />
        <CopyCommand command={`keelson node show ${name}`} />
      </span>
    </header>
  )
}

/** The plan is a page of its own, where it is approved. */
function DrainLink({ host }: { readonly host: string }) {
  const reason = whyForbidden(useIdentity().value, 'DrainNode')
  if (reason !== undefined) {
    return (
      <button
        type="button"
        class="button"
        aria-disabled
        title={reason}
        onClick={() => toast(reason)}
      >
        Plan a drain
      </button>
    )
  }

  return (
    <a class="button" href={`${routeHref('plans', 'drain')}?node=${encodeURIComponent(host)}`}>
      Plan a drain
    </a>
  )
}

/** The node's deviations from its profile, and its scheduling restrictions. */
function Deviations({ of: { meta, spec, status } }: { readonly of: Node }) {
  const deviates = status.conditions.find(
    ({ status, type }) => type === CONFORMANT && status === 'False',
  )

  const taints = (spec.taints ?? []).map(
    ({ effect, key, value }) => `${key}${value ? `=${value}` : ''}:${effect}`,
  )

  return (
    <>
      {deviates && (
        <div class="note warn deviates">
          <State tone="warn">Deviates from profile {spec.profile}</State>
          <span>{deviates.message}</span>
          <CopyCommand
            command={`keelson node hardware show ${meta.name} --diff @profile`}
            look="small"
          />
        </div>
      )}
      {taints.length > 0 && (
        <div class="note deviates">
          <State tone="hold">Tainted</State>
          <code>{taints.join(', ')}</code>
        </div>
      )}
    </>
  )
}
