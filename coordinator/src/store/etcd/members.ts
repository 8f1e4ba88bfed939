/** Probes etcd's members: health, space, alarms, and whether they form one cluster. */
import { lookup } from 'node:dns/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import {
  ClusterService,
  MaintenanceService,
  type Member,
  type StatusResponse,
} from '@keelson/shared/etcd-api'
import { formatSize } from '@keelson/shared/model'
import type { EtcdEndpoint, EtcdVoter, StoreStatus } from '../store.ts'
import type { EtcdClient } from './client.ts'
import type { EndpointFacts } from './endpoint-facts.ts'

/** Share of the quota from which a database is reported. */
const FULL = 0.8
const EXPIRY_WARNING_MS = 14 * 24 * 3_600_000
const LOOKUP_MS = 500
/** A slow endpoint must not slip through the check at the first start. */
const FIRST_PROBE_MS = 10_000

/** What one endpoint says about itself and its cluster. */
interface Probe {
  readonly endpoint: string
  readonly status: StatusResponse | KeelsonError
  /** Empty if it does not answer, or is a learner. */
  readonly members: readonly Member[]
}

type Answered = Probe & { readonly status: StatusResponse }

interface Membership extends Pick<StoreStatus, 'separateClusters'> {
  readonly members: readonly EtcdEndpoint[]
  readonly voters: readonly EtcdVoter[]
}

/** Describes every configured endpoint, including those that do not answer, and every voter. */
export async function readMembership(client: EtcdClient): Promise<Membership> {
  const probes = await probeEndpoints(client)
  const listed = probes.filter(hasAnswered).filter(({ members }) => members.length > 0)
  const all = (listed.find(isServing) ?? listed[0])?.members ?? []
  const matched = matchMembers(probes, all)
  const members = await Promise.all(
    probes.map((probe) => describeEndpoint(client, probe, matched.get(probe))),
  )

  const voters = all
    .filter(({ isLearner }) => !isLearner)
    .map(async (member): Promise<EtcdVoter> => {
      const own = probes.filter((probe) => matched.get(probe) === member)
      const known = members.find(({ endpoint }) => endpoint === own[0]?.endpoint)

      // A member that was added but has never started has no name.
      const isDown = known ? !own.some(isServing) : member.name === ''
      const endpoint = known?.endpoint ?? (member.name || member.peerURLs.join())
      return { endpoint, hosts: known?.hosts ?? (await hostsOf(member.peerURLs)), isDown }
    })

  // Without a member list, no quorum can be vouched for.
  const unknown = members.map(({ endpoint, hosts }) => ({ endpoint, hosts, isDown: true }))
  const separateClusters = findSeparate(probes)
  return {
    members,
    voters: all.length > 0 ? await Promise.all(voters) : unknown,
    ...(separateClusters && { separateClusters }),
  }
}

/** Throws FAILED_PRECONDITION if the endpoints that answer belong to separate etcd clusters. */
export async function checkOneCluster(client: EtcdClient): Promise<void> {
  const problem = findSeparate(await probeEndpoints(client, FIRST_PROBE_MS))
  if (problem === undefined) return
  throw new KeelsonError('FAILED_PRECONDITION', problem, {
    details: [
      "etcd ignores --initial-cluster once it has data, and Debian's package starts it on installation",
      'to join the members: docs/how-to/install/external-etcd.md#separate-etcd-clusters',
    ],
  })
}

async function probeEndpoints(client: EtcdClient, timeoutMs?: number): Promise<readonly Probe[]> {
  const [statuses, lists] = await Promise.all([
    client.callEach(MaintenanceService.status, {}, timeoutMs),
    client.callEach(ClusterService.memberList, {}, timeoutMs),
  ])

  return statuses.map(({ answer: status, endpoint }, index) => {
    const list = lists[index]!.answer
    return { endpoint, status, members: list instanceof KeelsonError ? [] : list.members }
  })
}

function hasAnswered(probe: Probe): probe is Answered {
  return !(probe.status instanceof KeelsonError)
}

function isServing(probe: Probe): boolean {
  return hasAnswered(probe) && probe.status.leader !== 0n
}

function findSeparate(probes: readonly Probe[]): string | undefined {
  const [first, ...rest] = probes.filter(hasAnswered).filter(({ members }) => members.length > 0)
  const others = rest.filter((other) => areSeparate(first!, other))
  if (others.length === 0) return undefined

  const endpoints = others.map(({ endpoint }) => endpoint).join(' and ')
  return `${first!.endpoint} is not in the same etcd cluster as ${endpoints}`
}

/**
 * etcd derives its IDs from the initial peer URLs, so servers that were first started with the same
 * defaults have equal IDs. Member lists may differ briefly within one cluster, but still overlap.
 */
function areSeparate(a: Answered, b: Answered): boolean {
  if (a.status.header?.clusterId !== b.status.header?.clusterId) return true

  const identity = ({ clientURLs, ID, name }: Member): string => `${ID} ${name} ${clientURLs}`
  const known = new Set(a.members.map(identity))
  if (!b.members.some((member) => known.has(identity(member)))) return true

  // After --force-new-cluster, the members that were left behind still list the one that has gone.
  const hasTwoLeaders = isServing(a) && isServing(b) && a.status.leader !== b.status.leader
  const lists = (one: Answered, other: Answered): boolean =>
    one.members.some(({ ID }) => ID === other.status.header?.memberId)

  return hasTwoLeaders && !(lists(a, b) && lists(b, a))
}

/** An unreachable endpoint that no member advertises stands for any member not accounted for. */
function matchMembers(
  probes: readonly Probe[],
  members: readonly Member[],
): ReadonlyMap<Probe, Member> {
  const matched = new Map<Probe, Member>()
  for (const probe of probes) {
    const member = members.find(({ clientURLs, ID }) =>
      hasAnswered(probe)
        ? ID === probe.status.header?.memberId
        : clientURLs.some((url) => url.endsWith(`//${probe.endpoint}`)),
    )
    if (member) matched.set(probe, member)
  }

  const left = members.filter((member) => ![...matched.values()].includes(member))
  for (const probe of probes) {
    if (!hasAnswered(probe) && !matched.has(probe) && left.length > 0) {
      matched.set(probe, left.shift()!)
    }
  }

  return matched
}

async function describeEndpoint(
  client: EtcdClient,
  { endpoint, status }: Probe,
  member: Member | undefined,
): Promise<EtcdEndpoint> {
  const hosts = await hostsOf([...(member?.peerURLs ?? []), `http://${endpoint}`])
  if (status instanceof KeelsonError) {
    return {
      endpoint,
      hosts,
      version: '',
      leader: false,
      sizeBytes: 0,
      problem: errorChain(status),
    }
  }

  const facts = await client.factsOf(endpoint)
  const quotaBytes = Number(status.dbSizeQuota) || facts.quotaBytes
  const learner = member?.isLearner ? ['is a learner and rejects writes: promote it'] : []
  return {
    endpoint,
    hosts,
    version: status.version,
    leader: status.leader !== 0n && status.leader === status.header?.memberId,
    sizeBytes: Number(status.dbSize),
    ...(quotaBytes !== undefined && { quotaBytes }),
    problem: [...learner, ...problemsOf(status, quotaBytes), ...expiryProblems(facts)].join('; '),
  }
}

/** The host names in the URLs, followed by their IP addresses if DNS answers in time. */
async function hostsOf(urls: readonly string[]): Promise<readonly string[]> {
  const names = new Set(
    urls.flatMap((url) => URL.parse(url)?.hostname.replace(/^\[|\]$/g, '') ?? []),
  )

  const lookups = Promise.all([...names].map((name) => lookup(name, { all: true }).catch(() => [])))
  const found = await Promise.race([lookups, delay(LOOKUP_MS, [], { ref: false })])
  return [...new Set([...names, ...found.flat().map(({ address }) => address)])]
}

/** A short-lived certificate is reported only in the last tenth of its life. */
function expiryProblems({ validity }: EndpointFacts): string[] {
  if (!validity) return []

  const { notAfter, notBefore } = validity
  const isDue = notAfter - Date.now() < Math.min(EXPIRY_WARNING_MS, (notAfter - notBefore) / 10)
  return isDue ? [`its certificate expires at ${new Date(notAfter).toISOString()}`] : []
}

/** etcd lists its alarms, such as NOSPACE and CORRUPT, in `errors`. */
function problemsOf(status: StatusResponse, quotaBytes: number | undefined): string[] {
  const problems = [...(status.leader === 0n ? ['has no leader'] : []), ...status.errors]
  const sizeBytes = Number(status.dbSize)
  if (quotaBytes === undefined || sizeBytes < FULL * quotaBytes) return problems

  const unused = formatSize(sizeBytes - Number(status.dbSizeInUse))
  const sizes = `its database uses ${formatSize(sizeBytes)} of ${formatSize(quotaBytes)}`
  return [...problems, `${sizes}: etcdctl defrag would reclaim ${unused}`]
}
