/**
 * Finds the values to anonymize in a recording of a node's hardware files: serial numbers, MAC and
 * IP addresses, UUIDs, hostnames and other IDs. Most come from the inventory; the rest are matched
 * by pattern or field name. Pure.
 */
import { isIP } from 'node:net'
import { isPlaceholder } from '@keelson/shared/hardware'
import type { HardwareInventory } from '@keelson/shared/model'
import type { Recording } from './recorder.ts'

/**
 * How a secret is replaced. The first half of a MAC address (`mac`) or WWN (`wwn`) identifies the
 * vendor and is kept. A name matches only as a whole word.
 */
export type SecretKind = 'word' | 'hex' | 'mac' | 'wwn' | 'name' | 'ip'

/** Secrets in lower case, with their kinds. */
export type Secrets = ReadonlyMap<string, SecretKind>

/** By the name of a field of the report. */
const FIELDS: Readonly<Record<string, SecretKind>> = {
  serial: 'word',
  assetTag: 'word',
  uuid: 'hex',
  machineId: 'hex',
  bootId: 'hex',
  hostname: 'name',
  systemName: 'name',
  chassisId: 'name',
}

/** Common hostnames. */
const COMMON_NAME = /^(localhost|debian|ubuntu|linux|talos|host|node|server)$/i
/** Shorter serial numbers identify nothing, and are part of too much else. */
const LEAST_CHARACTERS = 5

const MAC = /(?<![0-9a-f:])[0-9a-f]{2}(?::[0-9a-f]{2}){5,19}(?![0-9a-f:])/gi
const UUID = /(?<![0-9a-f])[0-9a-f]{8}-(?:[0-9a-f]{4}-){3}[0-9a-f]{12}(?![0-9a-f])/gi
/** Types of partitions look like identifiers, and mean something. */
const TYPE = /type"?[=:]\s*"?([0-9a-f]{8}-[0-9a-f-]{27})/gi
/** World-wide names, where something says that they are. */
const WWN = /(?:naa\.|eui\.|wwn[\w-]*[=-]0x|_id"?: "0x)([0-9a-f]{16,32})/gi
const WHOLE_WWN = /^(?:0x)?([0-9a-f]{16})\s*$/i
const SERIAL = /serial(?:_short|_number| number)?"?\s*[=:]\s*"?([^"\n]+)/gi

/** Finds the secrets of a recording, given the report that was made of it. */
export function findSecrets(report: HardwareInventory, recording: Recording): Secrets {
  const secrets = new Map<string, SecretKind>()

  const add = (kind: SecretKind, text: string) => {
    const lower = text.trim().toLowerCase()
    const isShort = kind === 'word' && lower.length < LEAST_CHARACTERS
    const isCommon = kind === 'name' && COMMON_NAME.test(lower)
    if (lower === '' || isShort || isCommon || isPlaceholder(lower.replaceAll(':', ''))) return
    if (!secrets.has(lower)) secrets.set(lower, kind)
  }

  const types = new Set<string>()

  const search = (text: string) => {
    for (const [, type = ''] of text.matchAll(TYPE)) types.add(type.toLowerCase())
    for (const [id] of text.matchAll(MAC)) add('mac', id)
    for (const [id] of text.matchAll(UUID)) add('hex', id)
    for (const [, id = ''] of text.matchAll(WWN)) add('wwn', id)
  }

  for (const [path, content] of recording.files) {
    const text = content.toString('latin1')
    search(text)

    const [, name] = /(?:address|_name|wwid|wwn)$/.test(path) ? (WHOLE_WWN.exec(text) ?? []) : []
    if (name !== undefined) add('wwn', name)

    if (path.includes('/udev/data/')) {
      for (const [, serial = ''] of text.matchAll(/SERIAL_SHORT=(.+)|SCSI_SERIAL=(.+)/g)) {
        add(/^[0-9a-f]{16,32}$/.test(serial) ? 'wwn' : 'word', serial)
      }
    }

    if (path.endsWith('/cmdline') || path.endsWith('/mountinfo')) addAddresses(text, add)
  }

  for (const { stdout = '' } of recording.answers.tools ?? []) {
    search(stdout)
    addAddresses(stdout, add)
    for (const [, serial = ''] of stdout.matchAll(SERIAL)) add('word', serial)
  }

  search(JSON.stringify(recording.answers.disks))
  addFields(report, add)
  for (const type of types) secrets.delete(type)
  return secrets
}

function addFields(value: unknown, add: (kind: SecretKind, text: string) => void): void {
  if (typeof value !== 'object' || value === null) return

  for (const [key, field] of Object.entries(value)) {
    const kind = FIELDS[key]
    if (typeof field !== 'string') addFields(field, add)
    else if (kind !== undefined) add(kind, field)
  }
}

/** Versions look like addresses, so this is only for texts that have some. */
function addAddresses(text: string, add: (kind: SecretKind, text: string) => void): void {
  for (const [word] of text.matchAll(/[0-9a-f.:]{7,}/gi)) {
    const isMask = /^(0|127|255)\./.test(word)
    if (isIP(word) !== 0 && !isMask) add('ip', word)
  }
}
