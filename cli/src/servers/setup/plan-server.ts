/** Chooses the addresses and disks of one server. Pure. */
import { size } from '../../output/index.ts'
import type { Report } from '../host/index.ts'
import type { DiskFacts, LinkFacts } from '../survey/index.ts'
import type { ServerAnswers } from './answers.ts'
import { EMULATION_LABEL } from './checks.ts'
import { addressOf, overlaps } from './ipv4.ts'
import type { Role, ServerPlan } from './record.ts'
import type { SurveyedServer } from './survey.ts'

/** A server with its plan. */
export type Planned<S extends SurveyedServer = SurveyedServer> = S & { readonly plan: ServerPlan }

/** The interface that has an address. */
export function linkWith({ survey }: SurveyedServer, address: string): LinkFacts | undefined {
  return survey.links.find(({ addresses }) => addresses.map(addressOf).includes(address))
}

/** What a disk holds; empty if it is blank. */
export function contentOf(disk: DiskFacts): string {
  return disk.content || (disk.state === 'blank' ? '' : 'unrecognized data')
}

/** The disks that may be used without being named. */
export function blankDisksOf(server: SurveyedServer): DiskFacts[] {
  return server.survey.disks.filter((disk) => !disk.isExternal && contentOf(disk) === '')
}

/** Splits "[node:]device". A device's path can contain colons. */
function parseDisk(entry: string): { readonly node: string | undefined; readonly device: string } {
  const [, node, device = entry] = /^([^/:]+):(.*)$/.exec(entry) ?? []
  return { node, device }
}

/** The entries of --disks that apply to a server. Its own replace the general ones. */
function namedDevices({ disks }: ServerAnswers, name: string): string[] {
  const entries = disks.map(parseDisk)
  const owner = entries.some(({ node }) => node === name) ? name : undefined
  return entries.filter(({ node }) => node === owner).map(({ device }) => device)
}

/** The disk with this name or path. */
export function findDisk({ survey }: SurveyedServer, device: string): DiskFacts | undefined {
  return survey.disks.find(({ name, paths }) => name === device || paths.includes(device))
}

/** Whether this run may destroy data on the pool's disks. An earlier --wipe does not count. */
export function wipesDisks(server: Planned, answers: ServerAnswers): boolean {
  const named = namedDevices(answers, server.name).map((device) => findDisk(server, device))
  return (
    answers.wipe &&
    server.plan.disks.length > 0 &&
    server.plan.disks.every((path) => named.some((disk) => disk?.paths.includes(path)))
  )
}

/** Refuses shared disks, and entries of --disks that would be ignored or wipe unnamed disks. */
export function checkDiskAnswers(
  servers: readonly Planned[],
  { disks, wipe }: ServerAnswers,
  report: Report,
): void {
  const entries = disks.map(parseDisk)
  for (const { node } of entries) {
    if (node && !servers.some(({ name, plan }) => name === node && plan.role !== 'witness')) {
      report.fail('', `--disks names "${node}", which is not one of the storage nodes`)
    }
  }

  if (wipe && (entries.length === 0 || entries.some(({ device }) => device === 'blank'))) {
    report.fail('', '--wipe needs every disk named in --disks')
  }

  const owners = new Map<string, string>()
  for (const server of servers) {
    for (const disk of server.plan.disks.flatMap((path) => findDisk(server, path) ?? [])) {
      const owner = owners.get(disk.wwid)
      if (owner) {
        report.fail(
          server.name,
          `${disk.name} is the same disk as ${owner} (${disk.wwid}); pools need separate disks`,
        )
      } else if (disk.wwid) {
        owners.set(disk.wwid, `${disk.name} on ${server.name}`)
      }
    }
  }
}

/** Plans a server. The choices of an earlier run stay, because they may have taken effect. */
export function planServer(
  server: SurveyedServer,
  role: Role,
  needsPool: boolean,
  answers: ServerAnswers,
  report: Report,
): ServerPlan {
  const { name, survey } = server
  const labels = { ...answers.label, ...(answers.emulation && { [EMULATION_LABEL]: 'true' }) }
  if (survey.record) {
    const recorded = survey.record.server
    if (!survey.record.isComplete) checkUnchanged(server, recorded, answers, report)

    if (!survey.record.isComplete && wipesDisks({ ...server, plan: recorded }, answers)) {
      report.warn(
        name,
        `--wipe DESTROYS the data on ${recorded.disks.join(', ')}, unless the pool exists already`,
      )
    }

    return { ...recorded, role, labels: { ...recorded.labels, ...labels } }
  }

  const address = chooseAddress(server, answers.clusterNetwork, report)
  const adoptsPools = needsPool && answers.adoptPools && namedDevices(answers, name).length === 0
  const disks = needsPool && !adoptsPools ? chooseDisks(server, answers, report) : []
  return {
    name,
    role,
    address,
    replicationAddress: answers.replicationNetwork
      ? chooseAddress(server, answers.replicationNetwork, report)
      : address,
    disks,
    poolDirectory: needsPool && disks.length === 0 ? (answers.poolDirectory ?? '') : '',
    ...(adoptsPools && { adoptsPools }),
    labels,
  }
}

function checkUnchanged(
  server: SurveyedServer,
  recorded: ServerPlan,
  answers: ServerAnswers,
  report: Report,
): void {
  const { address, disks, poolDirectory, replicationAddress, role } = recorded
  const devices = namedDevices(answers, server.name)
  const named = new Set(devices.map((device) => findDisk(server, device)?.paths[0]))
  const isSame = named.size === disks.length && disks.every((path) => named.has(path))
  const refuse = (what: string): void =>
    report.fail(
      server.name,
      `the interrupted setup uses ${what}; to change that, run keelson cluster reset`,
    )
  if (role !== 'witness' && devices.length > 0 && !devices.includes('blank') && !isSame) {
    refuse(disks.join(', ') || poolDirectory)
  }

  if (answers.poolDirectory && answers.disks.length === 0 && disks.length > 0) {
    refuse(disks.join(', '))
  }

  if (!overlaps(address, answers.clusterNetwork ?? address)) refuse(address)

  if (!overlaps(replicationAddress, answers.replicationNetwork ?? replicationAddress)) {
    refuse(`${replicationAddress} for replication`)
  }
}

function chooseAddress(
  { name, sshAddresses, survey }: SurveyedServer,
  subnet: string | undefined,
  report: Report,
): string {
  const all = survey.links.flatMap(({ addresses }) => addresses.map(addressOf))
  const candidates = all.filter((address) => overlaps(address, subnet ?? address))
  const isUnambiguous = candidates.length === 1 || subnet !== undefined
  const chosen =
    candidates.find((address) => sshAddresses.includes(address)) ??
    (isUnambiguous ? candidates[0] : undefined)
  if (chosen) return chosen

  if (candidates.length > 1) {
    report.fail(name, `has the addresses ${all.join(', ')}; choose with --cluster-network`)
  } else {
    report.fail(name, subnet ? `has no address in ${subnet}` : 'has no IPv4 address')
  }

  return ''
}

function chooseDisks(server: SurveyedServer, answers: ServerAnswers, report: Report): string[] {
  const devices = namedDevices(answers, server.name)
  const named = devices.filter((device) => device !== 'blank')
  const takesBlank =
    devices.includes('blank') || (answers.disks.length === 0 && !answers.poolDirectory)

  const disks = new Set(takesBlank ? blankDisksOf(server) : [])
  for (const device of named) {
    const disk = findDisk(server, device)
    const problem = disk ? whyUnusable(disk, answers.wipe) : 'is not a whole disk of this server'
    if (problem) report.fail(server.name, `${device} ${problem}`)
    else if (disk) disks.add(disk)
  }

  if (disks.size + named.length === 0 && !answers.poolDirectory) {
    report.fail(
      server.name,
      `has no ${takesBlank ? 'blank' : 'selected'} disk; name one with --disks, or pass --pool-directory; its disks: ${server.survey.disks.map(describeDisk).join(', ') || 'none'}`,
    )
  }

  return [...disks].map(({ paths }) => paths[0]!)
}

/** Such as "sdb (1TiB, ext4)". */
export function describeDisk(disk: DiskFacts): string {
  const notes = [
    size(disk.sizeBytes),
    disk.model,
    contentOf(disk) || 'blank',
    disk.state === 'busy' && 'in use',
    disk.isExternal && 'external',
  ]

  return `${disk.name} (${notes.filter(Boolean).join(', ')})`
}

/** Why a disk cannot hold a pool; empty if it can. */
export function whyUnusable(disk: DiskFacts, wipe: boolean): string {
  const content = contentOf(disk)
  if (disk.state === 'busy') return `is in use or read-only (${content})`

  if (disk.state === 'partitioned') {
    return `has partitions (${content}); remove them with wipefs --all, then pass --wipe`
  }

  if (!content || wipe) return ''

  const keep = content === 'LVM2_member' ? ', or --adopt-pools to keep a Keelson pool' : ''
  return `is not blank (${content}); pass --wipe to destroy its data${keep}`
}
