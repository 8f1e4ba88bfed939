/** Finds the nodes that coordinators and etcd members run on, and missing coordinators. */
import { existsSync, readFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { type CoordinatorMember, hostOf, type Node, type StoreMember } from '@keelson/shared/model'
import type { ControlPlane, ControlPlaneMember } from '../kinds/index.ts'
import type { StateView } from '../state/index.ts'
import type { StoreStatus } from '../store/index.ts'
import type { Term } from './term.ts'

const BOOT_ID_PATH = '/proc/sys/kernel/random/boot_id'
const LOOPBACK = /^(localhost|::1|127\.[\d.]+)$/
const RECENT_MS = 10_000
/** An older status is not shown: members may have failed since the last call. */
const MAX_AGE_MS = 30_000

const recentStatus = new WeakMap<Term['store'], { plane: LocatedControlPlane; at: number }>()

/** The control plane, with the lists that the cluster status shows. */
export interface LocatedControlPlane extends ControlPlane {
  readonly running: readonly CoordinatorMember[]
  readonly missing: readonly CoordinatorMember[]
  readonly members: readonly StoreMember[]
}

/** Probes the store, and locates its members. */
export async function readControlPlane({ pipeline, store }: Term): Promise<LocatedControlPlane> {
  return locateControlPlane(pipeline.state, await store.status())
}

/** The same for frequent calls, which wait for a probe only after a pause. */
export async function recentControlPlane(term: Term): Promise<LocatedControlPlane> {
  const { clock, pipeline, store, whole } = term
  const probe = async (): Promise<LocatedControlPlane> =>
    locateControlPlane(whole ?? pipeline.state, await store.status())

  const known = recentStatus.get(store)
  const isUsable = known !== undefined && clock.now() - known.at < MAX_AGE_MS
  const recent = isUsable ? known : { plane: await probe(), at: clock.now() }
  recentStatus.set(store, recent)

  if (clock.now() - recent.at >= RECENT_MS) {
    recent.at = clock.now()

    // A store that fails ends the term, which reports the cause.
    probe().then(
      (plane) => Object.assign(recent, { plane }),
      () => undefined,
    )
  }

  return recent.plane
}

/** Locates the members of a status that was already read. */
export function locateControlPlane(
  state: StateView,
  status: Pick<StoreStatus, 'coordinators' | 'members' | 'registered' | 'voters'>,
): LocatedControlPlane {
  const { coordinators: live = [], members = [], registered = [], voters = [] } = status
  const localNode = nodeWithBootId(state, readBootId())

  function locate(coordinator: CoordinatorMember): CoordinatorMember {
    const record = registered.find(({ address }) => address === coordinator.address)
    const node =
      record?.node ??
      nodeWithBootId(state, record?.bootId) ??
      nodeAt(state, [hostOf(coordinator.address)])

    return { ...coordinator, ...(node && { node }) }
  }

  const running = live.map(locate)
  const missing = registered
    .filter(({ address }) => !live.some((one) => one.address === address))
    .map(({ address, recordForm, version }) =>
      locate({ address, recordForm, version, revision: 0 }),
    )

  const all = [...running, ...missing]

  function nodeOf(hosts: readonly string[]): string | undefined {
    const beside = all.find((one) => hosts.includes(hostOf(one.address)))?.node
    return beside ?? (hosts.every((host) => LOOPBACK.test(host)) ? localNode : nodeAt(state, hosts))
  }

  const coordinators = all.map(
    (one): ControlPlaneMember => ({
      address: one.address,
      server: one.node ?? hostOf(one.address),
      isDown: missing.includes(one),
    }),
  )

  const embedded = { address: '', server: localNode ?? 'coordinator', isDown: false }
  return {
    running,
    missing,
    members: members.map(({ hosts, ...member }) => {
      const node = nodeOf(hosts)
      return { ...member, ...(node && { node }) }
    }),
    coordinators: coordinators.length > 0 ? coordinators : [embedded],
    voters: voters.map(({ endpoint, hosts, isDown }) => ({
      address: endpoint,
      server: nodeOf(hosts) ?? hosts[0] ?? endpoint,
      isDown,
    })),
  }
}

let bootId: string | undefined

/** The boot ID of this server; empty if unknown. */
export function readBootId(): string {
  bootId ??= existsSync(BOOT_ID_PATH) ? readFileSync(BOOT_ID_PATH, 'utf8').trim() : ''
  return bootId
}

function nodeWithBootId(state: StateView, id: string | undefined): string | undefined {
  return id ? onlyNode(state, ({ status }) => status.bootId === id) : undefined
}

/** The node with one of these host names or IP addresses. */
function nodeAt(state: StateView, hosts: readonly string[]): string | undefined {
  const remote = hosts.filter((host) => !LOOPBACK.test(host))
  const names = remote.flatMap((host) => (isIP(host) ? [] : [host, host.split('.')[0]!]))
  const byAddress = onlyNode(state, ({ meta, status }) => {
    const nics = state.inventory.get(`${meta.name}/nics`)
    const links = nics?.name === 'nics' ? (nics.facts?.links ?? []) : []
    const addresses = [status.address, ...links.flatMap(({ ipAddresses }) => ipAddresses ?? [])]
    return addresses.some((address) => remote.includes(address))
  })

  return byAddress ?? names.find((name) => state.nodes.has(name))
}

function onlyNode(state: StateView, matches: (node: Node) => boolean): string | undefined {
  const found = [...state.nodes.values()].filter(matches)
  return found.length === 1 ? found[0]!.meta.name : undefined
}
