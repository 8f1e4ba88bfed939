/** The replies of a Debian server to the scripts of a dry run. */
import { machine } from 'node:os'
import { programVersion } from '../../../cli/src/commands/version/index.ts'
import type { PlatformRecord } from '../../../cli/src/servers/platform/survey.ts'
import type { SetupRecord } from '../../../cli/src/servers/setup/record.ts'
import type { Reply } from './scripted-ssh.ts'

/** A server's place in the cluster network, a /24. */
export interface Member {
  readonly name: string
  readonly address: string
}

/** What is on a server. Without the optional fields, it is freshly installed. */
export interface DebianServer extends Member {
  readonly bootId: string
  /** The ID of the cluster in which its agent is enrolled. */
  readonly nodeOf?: string
  readonly coordinator?: Coordinator
  readonly setup?: SetupRecord
  readonly platform?: PlatformRecord
}

/** A coordinator and its store. */
export interface Coordinator {
  readonly clusterId: string
  /** Absent with the embedded store. */
  readonly etcd?: {
    readonly authorityPem: string
    readonly members: readonly Member[]
    readonly hasQuorum: boolean
  }
}

type Facts = Readonly<Record<string, string | number | boolean | undefined>>

const GIB = 2 ** 30
const END_OF_SECTION = 'end-of-section'

/** Undefined for any other script, such as one that changes the server. */
export function replyOf(server: DebianServer, script: string): Reply | undefined {
  if (script.includes(END_OF_SECTION)) return surveyOf(server, script)
  if (script.includes('/bin/kubectl')) return kubectlReply(script)
  if (script.endsWith('member list')) return memberList(server)

  if (script.includes('echo locked')) return { output: 'locked\n', awaitsInput: true }
  if (script.includes('print "listening')) return { output: 'listening\n', awaitsInput: true }

  const output = outputsOf(server).find(([pattern]) => pattern.test(script))?.[1]
  return output === undefined ? undefined : { output }
}

function outputsOf({ address, bootId, coordinator, name }: DebianServer): [RegExp, string][] {
  return [
    [/^true$/, ''],
    [/^echo \$SSH_CONNECTION$/, `192.0.2.99 40000 ${address} 22`],
    [/^cat \S+boot_id$/, bootId],
    [/^ip -o address/, `2: eno1 inet ${address}/24 scope global eno1`],
    [/^ip route get/, `dev eno1 src ${address}`],
    // Only a lost quorum means that the other members are gone.
    [/<\/dev\/tcp\/.* echo open$/, coordinator?.etcd?.hasQuorum === false ? '' : 'open'],
    [/sub answers/, ''],
    // A restore reads the archives, stages its input, and asks the coordinator's program.
    [/archive\/node \] \|\| exit 0/, `${name}\n`],
    [/ls -t \S+keelson-state/, '/var/backups/keelson-state/hour-09.backup'],
    [/--json.*--dry-run/, JSON.stringify({ clusterId: 'lost', isRolledForward: true, lines: [] })],
    [/\/keelson-restore-check/, ''],
    // Every chart and image can be fetched.
    [/\/opt\/\.keelson-check/, ''],
    [/modinfo -k/, '6.12.0 drbd 9.3.0 9.3.0'],
    // The node needs no repair, and has no volumes.
    [/echo (needed|outdated)/, ''],
    [/vgs --noheadings/, ''],
    [/^cat \S+admin\.conf$/m, 'apiVersion: v1\nkind: Config\n'],
  ]
}

function surveyOf(server: DebianServer, script: string): Reply | undefined {
  const known = Object.entries(sectionsOf(server))
  let output = ''

  for (const section of script.split(END_OF_SECTION).slice(0, -1)) {
    const facts = known.find(([name]) => section.includes(`say ${name} `))?.[1]
    if (!facts) return undefined

    for (const [name, value] of Object.entries(facts)) {
      if (value) output += `${name}\t${value}\n`
    }

    output += `\n${END_OF_SECTION}\n`
  }

  return { output }
}

/** The facts of each section of a survey, by a name that only this section prints. */
function sectionsOf(server: DebianServer): Record<string, Facts> {
  const { address, coordinator, name, nodeOf, platform, setup } = server
  const isControlNode = platform?.plan.controlPlane.some((one) => one.name === name)
  const addresses = [{ local: address, prefixlen: 24, scope: 'global' }]

  return {
    clock: { clock: Date.now(), synchronized: 'yes' },
    'machine-id': {
      os: 'Debian GNU/Linux 13 (trixie)',
      release: 'debian 13',
      family: 'debian',
      machine: machine(),
      kernel: '6.12.0',
      name,
      'machine-id': name,
      cpus: 16,
      free: 100 * GIB,
      'free-opt': 100 * GIB,
      systemd: true,
      kvm: true,
      drbd: '9.3.0',
    },
    links: {
      links: JSON.stringify([{ ifname: 'eno1', mtu: 1500, addr_info: addresses }]),
      routes: JSON.stringify([{ dst: 'default', dev: 'eno1', gateway: '192.0.2.254' }]),
      dns: '192.0.2.53',
    },
    devices: {
      devices: JSON.stringify({ blockdevices: [{ name: 'sdb', size: 1_000 * GIB }] }),
      'disk-link': `../../sdb /dev/disk/by-id/ata-${name}`,
      disk: 'sdb blank 0 sata',
    },
    package: {},
    type: { path: '/var/lib/keelson-pool/', type: 'ext4' },
    digest: nodeOf ? { digest: 'earlier', running: true, cluster: nodeOf, node: name } : {},
    authorities: coordinator ? controlPlaneFacts(server, coordinator) : {},
    'coordinator-program': coordinator
      ? { 'coordinator-program': '/opt/keelson/keelson-coordinator', 'reads-archives': true }
      : {},
    fsync: { record: encoded(setup) },
    promoted: {
      record: encoded(platform),
      setup: encoded(setup),
      release: programVersion(),
      memory: (64 * GIB) / 1_024,
      joined: platform !== undefined,
      promoted: isControlNode,
      store: isControlNode,
      agent: true,
      mounts: 'shared',
      cgroups: 'unified',
    },
  }
}

function controlPlaneFacts({ address, name }: Member, { clusterId, etcd }: Coordinator): Facts {
  const facts = { cluster: clusterId, program: '/opt/keelson-coordinator/earlier/node' }
  if (!etcd) return { ...facts, embedded: true }

  return {
    ...facts,
    name,
    address,
    managed: true,
    data: true,
    etcd: true,
    'etcd-version': '3.5.16',
    authorities: Buffer.from(etcd.authorityPem).toString('base64'),
    voters: etcd.members.map((one) => one.address).join(' '),
  }
}

function encoded(record: object | undefined): string | undefined {
  return record && Buffer.from(JSON.stringify(record)).toString('base64')
}

function memberList({ coordinator }: DebianServer): Reply {
  if (!coordinator?.etcd?.hasQuorum) return { output: '', exitCode: 1 }

  const lines = coordinator.etcd.members.map(
    ({ address, name }, id) =>
      `${id}, started, ${name}, https://${address}:2380, https://${address}:2379, false\n`,
  )

  return { output: lines.join('') }
}

/** A Kubernetes cluster without objects. */
function kubectlReply(script: string): Reply | undefined {
  if (script.includes("'version'")) return { output: '{"serverVersion":{"gitVersion":"v1.34.0"}}' }
  if (!script.includes("'get'")) return undefined

  return { output: script.includes("'--all-namespaces' '--output' 'json'") ? '{"items":[]}' : '' }
}
