/** Reads what a server has of a control plane, without changing it. */
import type { RemoteHost } from '@keelson/shared/exec'
import { bundleFingerprints } from '@keelson/shared/pki'
import { inParallel, naming } from '../host/index.ts'
import { type SurveyOutput, type SurveySection, surveyHost } from '../survey/index.ts'
import {
  COORDINATOR_DATA,
  ETCD_CONFIG,
  ETCD_DATA,
  RECOVERY_MARK,
  RELEASE_DIRECTORY,
  UPGRADE_MARK,
} from './layout.ts'

/** A server that is, or will be, part of the control plane. */
export interface ControlPlaneServer {
  /** Its node name, which also names its etcd member. */
  readonly name: string
  /** Its IP address on the cluster network. */
  readonly address: string
  readonly host: RemoteHost
  /** A witness votes in etcd, but runs no coordinator. */
  readonly role: 'coordinator' | 'witness'
}

/** What was found; texts are empty for what is absent. */
export interface ServerState {
  /** The cluster of the coordinator's data directory. */
  readonly clusterId: string
  /** When its coordinator first joined the cluster, in epoch milliseconds. */
  readonly joinedAt: number
  readonly hasEmbeddedStore: boolean
  /** Whether the CLI has set up etcd here, or has begun to. */
  readonly isManaged: boolean
  /** Fingerprints of the etcd CAs that it trusts, which identify its control plane. */
  readonly authorities: readonly string[]
  readonly memberName: string
  readonly memberAddress: string
  readonly isWitness: boolean
  readonly hasEtcdData: boolean
  /** Of Debian's package: 4 for etcd 3.4, and 0 if it is not installed. */
  readonly etcdMinorVersion: number
  /** The same for its process, which differs after a package upgrade until etcd restarts. */
  readonly runningEtcdMinorVersion: number
  readonly isEtcdRunning: boolean
  /** Whether its package was upgraded after etcd started. */
  readonly isEtcdOutdated: boolean
  /** The addresses of etcd's voters at the last change. */
  readonly knownVoters: readonly string[]
  readonly isRecovering: boolean
  readonly isUpgrading: boolean
  /** Whether Debian's own etcd.service runs. */
  readonly hasOtherEtcd: boolean
  /** The ID of the release that `current` links to. */
  readonly release: string
  readonly isCoordinatorRunning: boolean
  /** The release ID and CLUSTER_OPTIONS of the coordinator's process. */
  readonly runningRelease: string
  readonly runningOptions: string
}

/** A server and its state. */
export interface InspectedServer extends ControlPlaneServer {
  readonly state: ServerState
}

const SCRIPT = `
  say cluster "$(cat ${COORDINATOR_DATA}/cluster-id)"
  say joined "$(stat -c %Y ${COORDINATOR_DATA}/cluster-id)"
  [ ! -d ${COORDINATOR_DATA}/store ] || say embedded yes
  [ ! -e ${ETCD_CONFIG}/ca.key ] || say managed yes
  say authorities "$(base64 -w0 ${ETCD_CONFIG}/ca.pem)"
  [ ! -e ${ETCD_CONFIG}/etcd.env ] || . ${ETCD_CONFIG}/etcd.env
  say name "$ETCD_NAME"
  say address "$KEELSON_ADDRESS"
  say role "$KEELSON_ROLE"
  [ ! -d ${ETCD_DATA}/member/wal ] || say data yes
  ! systemctl -q is-active keelson-etcd || say etcd yes
  ! systemctl -q is-active etcd || say other yes
  etcd=/proc/$(systemctl show -P MainPID keelson-etcd)/exe
  say etcd-program "$(readlink $etcd)"
  case "$(readlink $etcd)" in */etcd*'(deleted)') say etcd-running "$($etcd --version | head -n 1)" ;; esac
  say voters "$(cat ${ETCD_CONFIG}/voters)"
  [ ! -e ${RECOVERY_MARK} ] || say recovering yes
  [ ! -e ${UPGRADE_MARK} ] || say upgrading yes
  say etcd-version "$(dpkg-query -W etcd-server | cut -f2)"
  say release "$(readlink ${RELEASE_DIRECTORY})"
  pid=$(systemctl show -P MainPID keelson-coordinator)
  say program "$(readlink /proc/$pid/exe)"
  say options "$(tr '\\0' '\\n' </proc/$pid/environ | sed -n 's/^CLUSTER_OPTIONS=//p')"`

/** Finds a server's etcd member and coordinator. */
export const controlPlaneSection: SurveySection<{ readonly controlPlane: ServerState }> = {
  script: SCRIPT,
  parse: (found) => ({ controlPlane: parseState(found) }),
}

/** Surveys only the control plane, which is cheap enough to poll. */
export async function inspectServer(host: RemoteHost): Promise<ServerState> {
  return (await surveyHost(host, [controlPlaneSection])).controlPlane
}

function parseState({ decoded, has, one }: SurveyOutput): ServerState {
  return {
    clusterId: one('cluster'),
    joinedAt: Number(one('joined')) * 1_000,
    hasEmbeddedStore: has('embedded'),
    isManaged: has('managed'),
    authorities: bundleFingerprints(decoded('authorities')),
    memberName: one('name'),
    memberAddress: one('address'),
    isWitness: one('role') === 'witness',
    hasEtcdData: has('data'),
    isEtcdRunning: has('etcd'),
    isEtcdOutdated: one('etcd-program').endsWith('(deleted)'),
    knownVoters: one('voters').split(' ').filter(Boolean),
    isRecovering: has('recovering'),
    isUpgrading: has('upgrading'),
    etcdMinorVersion: minorVersion(one('etcd-version')),
    runningEtcdMinorVersion: minorVersion(one('etcd-running') || one('etcd-version')),
    hasOtherEtcd: has('other'),
    release: one('release'),
    isCoordinatorRunning: one('program') !== '',
    runningRelease: /\/keelson-coordinator\/(\w+)\//.exec(one('program'))?.[1] ?? '',
    runningOptions: one('options'),
  }
}

function minorVersion(version: string): number {
  return Number(version.split('.')[1] ?? 0)
}

/** Inspects servers in parallel. */
export function inspectServers(servers: readonly ControlPlaneServer[]): Promise<InspectedServer[]> {
  return inParallel(servers, async (server) => ({
    ...server,
    state: await naming(server.name, inspectServer(server.host)),
  }))
}
