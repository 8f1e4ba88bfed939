/**
 * Finds the disks behind RAID controllers. smartctl lists them for some drivers; others must be
 * probed by number, and one driver exposes them without a block device.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import { byName, compact, pciAddressOf, type SysReader } from '../sysfs/index.ts'
import { SMARTCTL_EXIT_CODES, TIMEOUT_MS } from './smart.ts'
import { type Json, parseJson } from './tool-json.ts'

/** A disk behind a RAID controller, as smartctl reaches it. */
export interface ControllerDevice {
  /** "/dev/bus/7", "/dev/sg2": how the controller is reached. */
  readonly path: string
  /** "megaraid,0". */
  readonly type: string
  /** PCI address of the controller. */
  readonly controller?: string
}

/** The devices behind a node's RAID controllers. */
export interface ControllerScan {
  readonly devices: readonly ControllerDevice[]
  /** Why the disks of a controller are not known. */
  readonly problems: readonly string[]
}

/** One SCSI host of a RAID controller. */
interface RaidHost {
  readonly name: string
  readonly driver: string
  readonly controller?: string
  /** Index among the driver's SCSI hosts, which determines device node numbers. */
  readonly rank: number
}

const HOSTS = '/sys/class/scsi_host'
const GENERIC = '/sys/class/scsi_generic'

/** Drivers whose disks `smartctl --scan` lists. */
const LISTED = /^(megaraid_sas|sssraid)$/
/** Drivers of controllers that smartctl cannot look behind. */
const UNKNOWN = /^(ips|stex|hptiop|mvumi|gdth)$/

/** Where disks have numbers: the controller's path, and the types with their numbers. */
interface Numbered {
  readonly path: (reader: SysReader, host: RaidHost) => string | undefined
  /** Names of rows of disks: one for most, one for each enclosure of Areca's. */
  readonly rows: readonly ((number: number) => string)[]
  readonly first: number
  /** Ports without a disk after which no more are expected. */
  readonly gap: number
}

const LAST_NUMBER = 127
const cciss: Numbered = {
  path: (reader, host) => genericDevice(reader, host, ['12', '0']) ?? blockDevice(reader, host),
  rows: [(number) => `cciss,${number}`],
  first: 0,
  gap: 8,
}

const threeWare = (node: string): Numbered => ({
  path: (_, { rank }) => `/dev/${node}${rank}`,
  rows: [(number) => `3ware,${number}`],
  first: 0,
  gap: 24,
})

const NUMBERED: Readonly<Record<string, Numbered>> = {
  hpsa: cciss,
  smartpqi: cciss,
  arcmsr: {
    path: (reader, host) => genericDevice(reader, host, ['3']),
    rows: Array.from({ length: 8 }, (_, index) => (number) => `areca,${number}/${index + 1}`),
    first: 1,
    gap: 24,
  },
  '3w-9xxx': threeWare('twa'),
  '3w-sas': threeWare('twl'),
  '3w-xxxx': threeWare('twe'),
}

/** Whether a disk was found by asking for its number, and not in a list of what is there. */
export function isNumbered({ type }: ControllerDevice): boolean {
  return /^(cciss|areca|3ware),/.test(type)
}

/** Looks behind all controllers. Raises only the reason of an aborted signal. */
export async function scanRaidControllers(
  reader: SysReader,
  runner: CommandRunner,
  signal?: AbortSignal,
): Promise<ControllerScan> {
  const scans: ControllerScan[] = []
  const hosts = raidHosts(reader)
  if (hosts.some(({ driver }) => LISTED.test(driver))) {
    scans.push(await scanListed(reader, runner, signal))
  }

  for (const host of hosts) {
    const numbered = NUMBERED[host.driver]
    if (host.driver === 'aacraid') scans.push(scanAacraid(reader, host))
    if (numbered) scans.push(await scanNumbered(reader, host, numbered, runner, signal))

    if (UNKNOWN.test(host.driver)) {
      scans.push(problem(host, 'smartctl does not know controllers of this kind'))
    }
  }

  return {
    devices: scans.flatMap(({ devices }) => devices),
    problems: scans.flatMap(({ problems }) => problems),
  }
}

/** SCSI hosts whose driver is that of a RAID controller. */
function raidHosts(reader: SysReader): readonly RaidHost[] {
  const ranks = new Map<string, number>()
  return reader
    .names(HOSTS)
    .toSorted(byName)
    .flatMap((name) => {
      const driver = reader.text(`${HOSTS}/${name}/proc_name`) ?? ''
      const isRaid =
        LISTED.test(driver) || UNKNOWN.test(driver) || driver === 'aacraid' || driver in NUMBERED
      if (!isRaid) return []

      const rank = ranks.get(driver) ?? 0
      ranks.set(driver, rank + 1)

      const controller = pciAddressOf(reader.realPath(`${HOSTS}/${name}`))
      return [compact({ name, driver, rank, controller })]
    })
}

function problem({ controller, driver, name }: RaidHost, reason: string): ControllerScan {
  const where = `the ${driver} controller ${controller ?? name}`
  return { devices: [], problems: [`disks behind ${where} are not known: ${reason}`] }
}

async function scanListed(
  reader: SysReader,
  runner: CommandRunner,
  signal: AbortSignal | undefined,
): Promise<ControllerScan> {
  const output = await smartctl(runner, ['--scan', '-j'], signal)
  if (typeof output === 'string') {
    return { devices: [], problems: [`disks behind RAID controllers cannot be listed: ${output}`] }
  }

  const devices = parseSmartctlScan(output).map((device) => {
    const host = /^\/dev\/bus\/(\d+)$/.exec(device.path)?.[1]
    const controller = pciAddressOf(host && reader.realPath(`${HOSTS}/host${host}`))
    return compact({ ...device, controller })
  })

  return { devices, problems: [] }
}

/** Reads `smartctl --scan -j`; disks the kernel shows itself are left out. */
export function parseSmartctlScan(scan: Json): readonly ControllerDevice[] {
  return scan
    .at('devices')
    .list()
    .flatMap((device) => {
      const path = device.at('name').text()
      const type = device.at('type').text()
      const isBehind = type !== undefined && /^(sat\+)?(megaraid|sssraid),/.test(type)
      return path !== undefined && isBehind ? [{ path, type }] : []
    })
}

/** Asks for one number after the other until there are no more. */
async function scanNumbered(
  reader: SysReader,
  host: RaidHost,
  { first, gap, path: pathOf, rows }: Numbered,
  runner: CommandRunner,
  signal: AbortSignal | undefined,
): Promise<ControllerScan> {
  const path = pathOf(reader, host)
  if (path === undefined) return problem(host, 'load the kernel module sg')

  const devices: ControllerDevice[] = []
  let reason = 'none answered'
  for (const typeOf of rows) {
    const known = devices.length
    for (let number = first, missed = 0; number <= LAST_NUMBER && missed < gap; number++) {
      const type = typeOf(number)
      const answer = await smartctl(runner, ['-j', '-i', '-d', type, path], signal)
      // A controller that hangs, or no tool: the next number would fare no better.
      if (typeof answer === 'string') return problem(host, answer)
      if (isDisk(answer)) devices.push(compact({ path, type, controller: host.controller }))

      missed = isThere(answer) ? 0 : missed + 1
      reason = answer.at('smartctl', 'messages', 'string').text() ?? reason
    }

    // Enclosures are numbered without gaps, but the first may be the controller's own, and empty.
    if (known > 0 && devices.length === known) break
  }

  return devices.length === 0 ? problem(host, reason) : { devices, problems: [] }
}

function isThere(answer: Json): boolean {
  return ['serial_number', 'model_name', 'scsi_product', 'product'].some(
    (key) => answer.at(key).text() !== undefined,
  )
}

/** Enclosures and the controller itself have numbers too. */
function isDisk(answer: Json): boolean {
  return isThere(answer) && (answer.at('device_type', 'scsi_value').count() ?? 0) === 0
}

/** Disks are SCSI devices of a bus of their own, without a block device: "0:1:4:0". */
function scanAacraid(reader: SysReader, host: RaidHost): ControllerScan {
  const devices = '/sys/bus/scsi/devices'
  const own = reader.names(devices).flatMap((address) => {
    const match = /^(\d+):1:(\d+):(\d+)$/.exec(address)
    const isOwn = match !== null && `host${match[1]}` === host.name
    const isRaw = isOwn && reader.text(`${devices}/${address}/type`) === '0'
    return isRaw ? [`aacraid,${host.rank},${match[3]},${match[2]}`] : []
  })
  if (own.length === 0) return problem(host, 'its driver shows none')

  const { controller, rank } = host
  const path = `/dev/aac${rank}`
  return {
    devices: own.toSorted(byName).map((type) => compact({ path, type, controller })),
    problems: [],
  }
}

/** A SCSI host's generic device, for the first of these SCSI types that it has. */
function genericDevice(
  reader: SysReader,
  host: RaidHost,
  types: readonly string[],
): string | undefined {
  const own = reader
    .names(GENERIC)
    .toSorted(byName)
    .filter((name) => reader.realPath(`${GENERIC}/${name}/device`)?.includes(`/${host.name}/`))

  const found = types.flatMap((type) =>
    own.filter((name) => reader.text(`${GENERIC}/${name}/device/type`) === type),
  )

  return found[0] && `/dev/${found[0]}`
}

/** A volume of the controller, which takes the same questions where there is no generic device. */
function blockDevice(reader: SysReader, host: RaidHost): string | undefined {
  const name = reader
    .names('/sys/block')
    .find((one) => reader.realPath(`/sys/block/${one}`)?.includes(`/${host.name}/`))

  return name && `/dev/${name}`
}

/** What smartctl says in JSON; or why it could not be asked. */
async function smartctl(
  runner: CommandRunner,
  args: readonly string[],
  signal: AbortSignal | undefined,
): Promise<Json | string> {
  try {
    const options = { timeoutMs: TIMEOUT_MS, acceptExitCodes: SMARTCTL_EXIT_CODES, signal }
    const { stdout } = await runner.run({ file: 'smartctl', args, ...options })
    return parseJson(stdout)
  } catch (error) {
    signal?.throwIfAborted()
    return KeelsonError.from(error).message
  }
}
