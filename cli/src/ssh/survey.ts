/**
 * Inspects a server before changing it, with one plain shell script that needs nothing installed
 * and prints "name<TAB>value" lines.
 */
import type { RemoteHost } from '@keelson/shared/exec'
import { AGENT_DATA, AGENT_DIRECTORY, SETTINGS_FILE, UNIT_FILE } from './agent-files.ts'

/** Tools for storage, disk health and backups, by the Debian package that provides them. */
const TOOLS: Readonly<Record<string, string>> = {
  lvm2: 'lvm',
  'thin-provisioning-tools': 'thin_check',
  'drbd-utils': 'drbdadm',
  e2fsprogs: 'mkfs.ext4',
  xfsprogs: 'mkfs.xfs',
  smartmontools: 'smartctl',
  restic: 'restic',
}
const MODULES = ['loop', 'dm_thin_pool', 'drbd']
/** Ports of replicated volumes begin here. */
const FIRST_PORT = 7_000
const LAST_PORT = 7_999

/** A disk, and what is on it. */
export interface SurveyedDisk {
  readonly name: string
  readonly sizeBytes: number
  readonly model: string
  /** Signatures on it or on its partitions, and where they are mounted; empty for a blank disk. */
  readonly content: string
}

/** What was found. */
export interface Survey {
  readonly os: string
  readonly isDebian: boolean
  /** As `uname -m` says it. */
  readonly machine: string
  readonly kernel: string
  readonly hostName: string
  readonly hasSystemd: boolean
  /** How far its clock is ahead, in milliseconds; negative if it is behind. */
  readonly clockAheadMs: number
  /** Free space for the executable. */
  readonly freeBytes: number
  /** Debian packages whose tools are missing. */
  readonly missingPackages: readonly string[]
  readonly missingModules: readonly string[]
  /** Of the module that modprobe would load; empty without one. */
  readonly drbdVersion: string
  /** Ports of replicated volumes that something else listens on. */
  readonly takenPorts: readonly number[]
  /** Coordinators that the node cannot reach. */
  readonly unreachable: readonly string[]
  readonly disks: readonly SurveyedDisk[]
  readonly agent: SurveyedAgent
}

/** What is there of an agent; empty texts for what is not. */
export interface SurveyedAgent {
  /** SHA-256 of the executable. */
  readonly digest: string
  readonly unit: string
  readonly settings: string
  readonly isRunning: boolean
  /** Whether what runs is the executable that is there; not so after an upgrade was broken off. */
  readonly isCurrent: boolean
  /** The cluster in which the node is enrolled, and its name there. */
  readonly clusterId: string
  readonly node: string
}

/** Inspects a node; `servers` are the coordinators that it must reach. */
export async function surveyHost(
  host: RemoteHost,
  servers: readonly string[],
  now: () => number,
): Promise<Survey> {
  const askedAt = now()
  const text = await host.run(surveyScript(servers))
  return parseSurvey(text, { askedAt, answeredAt: now() })
}

function surveyScript(servers: readonly string[]): string {
  const reach = servers.map((server) => {
    const at = server.lastIndexOf(':')
    const name = server.slice(0, at).replace(/^\[|\]$/g, '')
    return `timeout 5 bash -c '</dev/tcp/${name}/${server.slice(at + 1)}' 2>/dev/null || say unreachable '${server}'`
  })
  const identity = (field: string) =>
    `$(sed -n 's/^ *"${field}": "\\(.*\\)",*$/\\1/p' ${AGENT_DATA}/identity.json 2>/dev/null)`
  return `
    export PATH="$PATH:/usr/local/sbin:/usr/sbin:/sbin" LC_ALL=C
    say() { printf '%s\\t%s\\n' "$1" "$2"; }
    say clock "$(date +%s%3N)"
    . /etc/os-release
    say os "$PRETTY_NAME"
    say family "$ID $ID_LIKE"
    say machine "$(uname -m)"
    say kernel "$(uname -r)"
    say name "$(uname -n)"
    [ ! -d /run/systemd/system ] || say systemd yes
    say free "$(df -B1 --output=avail /opt | tail -n 1)"
    ${Object.entries(TOOLS)
      .map(([name, tool]) => `command -v ${tool} >/dev/null || say package ${name}`)
      .join('\n')}
    for module in ${MODULES.join(' ')}; do
      [ -d /sys/module/$module ] || modprobe -n -q $module || say module $module
    done
    say drbd "$(modinfo -F version drbd 2>/dev/null)"
    ss -Hltn 2>/dev/null | while read -r _ _ _ address _; do say listening "\${address##*:}"; done
    ${reach.join('\n')}
    say disks "$(lsblk -J -b -o NAME,TYPE,SIZE,MODEL,FSTYPE,PTTYPE,MOUNTPOINT 2>/dev/null | tr -d '\\n')"
    digest=$(sha256sum ${AGENT_DIRECTORY}/keelson-agent 2>/dev/null) && say digest "\${digest%% *}"
    say unit "$(base64 -w0 ${UNIT_FILE} 2>/dev/null)"
    say settings "$(base64 -w0 ${SETTINGS_FILE} 2>/dev/null)"
    ! systemctl -q is-active keelson-agent 2>/dev/null || say running yes
    pid=$(systemctl show -p MainPID --value keelson-agent 2>/dev/null)
    [ ! "/proc/$pid/exe" -ef ${AGENT_DIRECTORY}/keelson-agent ] || say current yes
    say cluster "${identity('clusterId')}"
    say node "${identity('node')}"`
}

/** Reads what the script printed; times are the caller's, in epoch milliseconds. */
export function parseSurvey(
  text: string,
  { askedAt, answeredAt }: { readonly askedAt: number; readonly answeredAt: number },
): Survey {
  const pairs = text.split('\n').map((line) => line.split('\t') as [string, string?])
  const all = (name: string) =>
    pairs.flatMap(([key, value = '']) => (key === name && value !== '' ? [value] : []))
  const one = (name: string) => all(name)[0]?.trim() ?? ''
  const decoded = (name: string) => Buffer.from(one(name), 'base64').toString()
  const clock = Number(one('clock'))
  // The clock is read first, at some moment of the call: within the call nothing is wrong with it.
  const clockAheadMs = clock - Math.min(Math.max(clock, askedAt), answeredAt)
  const listening = new Set(all('listening').map(Number))
  return {
    os: one('os'),
    isDebian: one('family').split(' ').includes('debian'),
    machine: one('machine'),
    kernel: one('kernel'),
    hostName: one('name'),
    hasSystemd: one('systemd') === 'yes',
    clockAheadMs,
    freeBytes: Number(one('free')),
    missingPackages: all('package'),
    missingModules: all('module'),
    drbdVersion: one('drbd'),
    takenPorts: [...listening].filter((port) => port >= FIRST_PORT && port <= LAST_PORT),
    unreachable: all('unreachable'),
    disks: parseDisks(one('disks')),
    agent: {
      digest: one('digest'),
      unit: decoded('unit'),
      settings: decoded('settings'),
      isRunning: one('running') === 'yes',
      isCurrent: one('current') === 'yes',
      clusterId: one('cluster'),
      node: one('node'),
    },
  }
}

interface BlockDevice {
  readonly name: string
  readonly type: string
  readonly size: number | string
  readonly model: string | null
  readonly fstype: string | null
  readonly pttype: string | null
  readonly mountpoint: string | null
  readonly children?: readonly BlockDevice[]
}

function parseDisks(json: string): SurveyedDisk[] {
  if (json === '') return []
  const { blockdevices } = JSON.parse(json) as { blockdevices: BlockDevice[] }
  return blockdevices
    .filter(({ type, size }) => type === 'disk' && Number(size) > 0)
    .map((disk) => ({
      name: disk.name,
      sizeBytes: Number(disk.size),
      model: disk.model?.trim() ?? '',
      content: [...new Set(contentsOf(disk))].join(', '),
    }))
}

function contentsOf(device: BlockDevice): string[] {
  const { children = [], fstype, mountpoint, pttype } = device
  const own = mountpoint ? `${fstype ?? 'mounted'} on ${mountpoint}` : (fstype ?? pttype)
  return [...(own ? [own] : []), ...children.flatMap(contentsOf)]
}
