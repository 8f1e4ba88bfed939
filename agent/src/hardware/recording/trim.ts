/**
 * Strips a hardware recording of sensitive data that the report does not need: passwords, remote
 * mounts and serial numbers of unreported components. Pure.
 */
import { INVENTORY_KERNEL_MODULES } from '@keelson/shared/hardware'
import { parseMountinfo } from '../../storage/pools/index.ts'
import { hideSecrets, memoryStructures } from '../system/index.ts'

type Trim = (content: Buffer) => Buffer

/** By path; what is not named is kept as it is. */
const FILES: readonly (readonly [path: RegExp, trim: Trim])[] = [
  [/\/proc\/cmdline$/, ofText((text) => hideSecrets(text) ?? '')],
  [/\/mountinfo$/, ofLines(isMountOfDisk)],
  [/\/modules\.(dep|builtin)$/, ofLines(isHostModule)],
  [/\/openvswitch\/conf\.db$/, ofLines(() => true, slimTransaction)],
  [/\/tables\/DMI$/, memoryStructures],
  [/\/vpd_pg89$/, withoutIdentity],
]

/** A file as it is recorded. */
export function trimFile(path: string, content: Buffer): Buffer {
  const trim = FILES.find(([pattern]) => pattern.test(path))?.[1]
  return trim ? trim(content) : content
}

/** What a tool printed as it is recorded. */
export function trimOutput(file: string, stdout: string): string {
  if (file === 'ipmitool') return stdout.replace(/^SNMP Community String.*\n/m, '')
  if (file !== 'smartctl') return stdout

  try {
    // These are identities written as numbers, which no search for texts would find.
    const isNumbered = (key: string) => /^(wwn|eui64|nguid)$/.test(key)
    const slim = JSON.parse(stdout, (key, value) => (isNumbered(key) ? undefined : value))
    return JSON.stringify(slim, undefined, 1)
  } catch {
    return stdout
  }
}

function ofText(change: (text: string) => string): Trim {
  return (content) => Buffer.from(change(content.toString('utf8')))
}

function ofLines(isKept: (line: string) => boolean, change = (line: string) => line): Trim {
  return ofText((text) => text.split('\n').filter(isKept).map(change).join('\n'))
}

function isMountOfDisk(line: string): boolean {
  const mount = parseMountinfo(line)
  return (
    mount !== undefined &&
    !(mount.deviceNumber.startsWith('0:') && !mount.source.startsWith('/dev/'))
  )
}

function isHostModule(line: string): boolean {
  const name = /([^/:]+)\.ko/.exec(line)?.[1]?.replaceAll('-', '_')
  return INVENTORY_KERNEL_MODULES.some((known) => known === name)
}

const OVS_TABLES = /^(Bridge|Port|Interface|_is_diff)$/
const OVS_COLUMNS = /^(name|ports|interfaces|tag|type)$/

/** Tunnels have their keys in the same database. */
function slimTransaction(line: string): string {
  if (!line.startsWith('{')) return line

  try {
    const record = Object.entries(JSON.parse(line) as Record<string, unknown>)
    const tables = record.filter(([name]) => OVS_TABLES.test(name))
    return JSON.stringify(Object.fromEntries(tables.map(([name, rows]) => [name, slimRows(rows)])))
  } catch {
    return line.slice(0, 1)
  }
}

function slimRows(rows: unknown): unknown {
  if (typeof rows !== 'object' || rows === null) return rows

  const slim = Object.entries(rows).map(([id, row]) => [
    id,
    row && Object.fromEntries(Object.entries(row).filter(([column]) => OVS_COLUMNS.test(column))),
  ])

  return Object.fromEntries(slim)
}

/** An ATA disk's identification without its serial number (words 10-19) and its name (108-111). */
function withoutIdentity(page: Buffer): Buffer {
  const slim = Buffer.from(page)
  const word = (number: number) => 60 + 2 * number
  slim.fill(0x20, word(10), word(20))
  slim.fill(0, word(108), word(112))
  return slim
}
