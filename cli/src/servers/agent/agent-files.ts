import { readSystemdFile } from '../host/index.ts'

/** Directory of the executable; the former one lies beside it after an upgrade. */
export const AGENT_DIRECTORY = '/opt/keelson-agent'
/** The unit of systemd. */
export const UNIT_FILE = '/etc/systemd/system/keelson-agent.service'
/** The directory of systemd drop-ins for the unit. */
export const UNIT_DROP_IN_DIRECTORY = `${UNIT_FILE}.d`
/** The drop-in that gives system services more CPU time than VMs. */
export const SLICE_DROP_IN = '/etc/systemd/system/system.slice.d/10-keelson.conf'
/** The settings that the systemd unit passes to the agent. */
export const SETTINGS_FILE = '/etc/keelson/agent.env'
/** Holds the join token until the node has enrolled. */
export const TOKEN_FILE = '/etc/keelson/join-token'
/** What the agent keeps. */
export const AGENT_DATA = '/var/lib/keelson-agent'

/** The systemd unit installed on every node. */
export function readUnit(): Promise<string> {
  return readSystemdFile('keelson-agent.service')
}

/** The systemd drop-in with which a node rolls back to its previous agent by itself. */
export function readRollbackDropIn(): Promise<string> {
  return readSystemdFile('keelson-agent-former.conf')
}

export interface AgentSettings {
  /** "host:port" of the coordinators, as reached from the node. */
  readonly servers: readonly string[]
  readonly node: string
  readonly labels: Readonly<Record<string, string>>
  readonly replicationAddress?: string
}

/** Text of the settings file. No value can hold a space: names, labels and addresses have none. */
export function renderSettings(settings: AgentSettings): string {
  const { labels, node, replicationAddress, servers } = settings
  const flags = Object.entries(labels).map(([key, value]) => ` --label ${key}=${value}`)
  if (replicationAddress) flags.push(` --replication-address ${replicationAddress}`)
  return [
    `KEELSON_SERVER=${servers.join(',')}`,
    `OPTIONS=--node ${node} --join-token-file ${TOKEN_FILE}${flags.join('')}`,
    '',
  ].join('\n')
}
