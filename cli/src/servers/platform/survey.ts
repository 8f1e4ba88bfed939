/** Finds what a node has of Kubernetes, and stores the confirmed plan on it. */
import type { Node } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'
import { AGENT_DIRECTORY } from '../agent/index.ts'
import { controlPlaneSection, RELEASE_DIRECTORY } from '../control-plane/index.ts'
import { type NamedHost, writeFiles } from '../host/index.ts'
import { parseRecord, RECORD_FILE, type Role } from '../setup/index.ts'
import {
  type NetworkFacts,
  networkSection,
  type SurveySection,
  type SystemFacts,
  surveyHost,
  systemSection,
} from '../survey/index.ts'
import type { DownloadAnswers } from './answers.ts'
import {
  CONTROL_MARK,
  JOINED_MARK,
  PLATFORM_RECORD,
  type POD_INTERFACES,
  STORE_DATA,
} from './layout.ts'

/** A node with its address on the cluster network. */
export interface PlatformMember {
  readonly name: string
  readonly address: string
}

/** The choices of an installation. */
export interface PlatformPlan {
  readonly version: string
  /** Empty for none. */
  readonly domain: string
  /** The range for load balancers; empty for none. */
  readonly addresses: string
  readonly podNetwork: keyof typeof POD_INTERFACES
  readonly podSubnet: string
  readonly serviceSubnet: string
  readonly storageClass: string
  /** With absolute paths, for later commands. */
  readonly sources: DownloadAnswers
  /** The SHA-256 of the backup from which the cluster starts. */
  readonly restoredFrom?: string | undefined
  /** The first one creates the Kubernetes cluster. */
  readonly controlPlane: readonly PlatformMember[]
}

/** What a server stores, so that any workstation can resume. */
export interface PlatformRecord {
  readonly plan: PlatformPlan
  readonly phase: 'installing' | 'installed' | 'upgrading' | 'removing'
}

interface PlatformFacts {
  readonly record: PlatformRecord | undefined
  readonly hasJoined: boolean
  readonly hasControlPlane: boolean
  /** Whether it has the data of a member of Kubernetes' etcd. */
  readonly hasStore: boolean
  /** Files and units of any Kubernetes or containerd, including Keelson's. */
  readonly traces: readonly string[]
  readonly hasManagedAgent: boolean
  /** Whether the agent runs, and the kubelet would see the volumes that it mounts. */
  readonly sharesAgentMounts: boolean
  readonly hasCgroupV2: boolean
  readonly memoryBytes: number
  /** Of the coordinator's release, which contains the Kubernetes layer. */
  readonly releaseVersion: string
  readonly setupAddress: string | undefined
}

/** Everything that the planner knows about a node. */
export interface PlatformNode extends PlatformMember {
  readonly role: Role
  readonly survey: NetworkFacts & PlatformFacts & SystemFacts
}

/** A node with an open connection. */
export interface PlatformServer extends NamedHost, PlatformNode {}

const platformSection: SurveySection<PlatformFacts> = {
  script: `
    say record "$(base64 -w0 ${PLATFORM_RECORD})"
    say setup "$(base64 -w0 ${RECORD_FILE})"
    say release "$(cat ${RELEASE_DIRECTORY}/VERSION)"
    say memory "$(awk '/^MemTotal/ { print $2 }' /proc/meminfo)"
    [ ! -e ${JOINED_MARK} ] || say joined yes
    [ ! -e ${CONTROL_MARK} ] || say promoted yes
    [ ! -d ${STORE_DATA}/member/wal ] || say store yes
    [ ! -x ${AGENT_DIRECTORY}/keelson-agent ] || say agent yes
    [ ! /proc/$(systemctl show -P MainPID keelson-agent)/ns/mnt -ef /proc/1/ns/mnt ] || say mounts shared
    [ ! -e /sys/fs/cgroup/cgroup.controllers ] || say cgroups unified
    for path in /etc/kubernetes /etc/cni/net.d /var/lib/kubelet /var/lib/containerd /var/lib/rancher /var/lib/k0s; do
      [ -z "$(ls -A -I lost+found $path)" ] || say trace $path
    done
    for unit in kubelet.service containerd.service; do
      [ "$(systemctl show -P LoadState $unit)" = not-found ] || say trace $unit
    done`,

  parse: ({ all, decoded, has, one }) => ({
    record: parsePlatformRecord(decoded('record')),
    hasJoined: has('joined'),
    hasControlPlane: has('promoted'),
    hasStore: has('store'),
    traces: all('trace'),
    hasManagedAgent: has('agent'),
    sharesAgentMounts: has('mounts'),
    hasCgroupV2: has('cgroups'),
    memoryBytes: Number(one('memory')) * 1_024,
    releaseVersion: one('release'),
    setupAddress: parseRecord(decoded('setup'))?.server.address,
  }),
}

function parsePlatformRecord(text: string): PlatformRecord | undefined {
  if (text === '') return undefined

  try {
    const record: PlatformRecord = JSON.parse(text)
    if (record.plan.controlPlane.length === 0) throw new Error('it lists no control plane')
    return record
  } catch (cause) {
    throw new KeelsonError('FAILED_PRECONDITION', `${PLATFORM_RECORD} is damaged`, { cause })
  }
}

/** Inspects a node without changing it. */
export async function surveyPlatform(
  { meta, status }: Node,
  host: RemoteHost,
): Promise<PlatformServer> {
  const survey = await surveyHost(host, [
    systemSection,
    networkSection([]),
    controlPlaneSection,
    platformSection,
  ])

  const { isManaged, isWitness, memberAddress } = survey.controlPlane
  const memberRole = isWitness ? 'witness' : 'coordinator'

  return {
    name: meta!.name,
    address: memberAddress || survey.setupAddress || status!.address,
    role: isManaged ? memberRole : 'node',
    host,
    survey,
  }
}

/** Replaces a server's record. */
export function writePlatformRecord(server: NamedHost, record: PlatformRecord): Promise<void> {
  const content = `${JSON.stringify(record, null, 2)}\n`
  return writeFiles(server, [{ path: PLATFORM_RECORD, content, mode: '600' }])
}
