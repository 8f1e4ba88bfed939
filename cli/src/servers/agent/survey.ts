import {
  type ClockFacts,
  clockSection,
  type NetworkFacts,
  networkSection,
  type StorageFacts,
  type SurveySection,
  type SystemFacts,
  storageSection,
  systemSection,
} from '../survey/index.ts'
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

/** The prerequisites that a server lacks. */
export interface ToolFacts {
  /** Debian packages whose tools are missing. */
  readonly missingPackages: readonly string[]
  readonly missingModules: readonly string[]
}

/** What decides whether a server can become a node. */
export interface EnrollmentSurvey
  extends ClockFacts,
    SystemFacts,
    NetworkFacts,
    StorageFacts,
    ToolFacts {
  readonly agent: SurveyedAgent
}

/** Finds the installed agent. */
export const agentSection: SurveySection<{ readonly agent: SurveyedAgent }> = {
  script: String.raw`
    say digest "$(sha256sum ${AGENT_DIRECTORY}/keelson-agent | cut -d' ' -f1)"
    say unit "$(base64 -w0 ${UNIT_FILE})"
    say settings "$(base64 -w0 ${SETTINGS_FILE})"
    ! systemctl -q is-active keelson-agent || say running yes
    pid=$(systemctl show -p MainPID --value keelson-agent)
    [ ! "/proc/$pid/exe" -ef ${AGENT_DIRECTORY}/keelson-agent ] || say current yes
    identity() { sed -n 's/^ *"'$1'": "\(.*\)",*$/\1/p' ${AGENT_DATA}/identity.json; }
    say cluster "$(identity clusterId)"
    say node "$(identity node)"`,

  parse: ({ decoded, has, one }) => ({
    agent: {
      digest: one('digest'),
      unit: decoded('unit'),
      settings: decoded('settings'),
      isRunning: has('running'),
      isCurrent: has('current'),
      clusterId: one('cluster'),
      node: one('node'),
    },
  }),
}

const toolSection: SurveySection<ToolFacts> = {
  script: [
    ...Object.entries(TOOLS).map(
      ([name, tool]) => `command -v ${tool} >/dev/null || say package ${name}`,
    ),
    ...MODULES.map(
      (name) => `[ -d /sys/module/${name} ] || modprobe -n -q ${name} || say module ${name}`,
    ),
  ].join('\n'),

  parse: ({ all }) => ({ missingPackages: all('package'), missingModules: all('module') }),
}

/** The sections of an `EnrollmentSurvey`, for a server that must reach `coordinators`. */
export function enrollmentSections(coordinators: readonly string[], now: () => number) {
  return [
    clockSection(now),
    systemSection,
    networkSection(coordinators),
    storageSection,
    toolSection,
    agentSection,
  ] as const
}
