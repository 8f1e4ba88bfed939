/**
 * Reads and validates the fencer's file of BMC addresses and credentials. Errors never quote a
 * value, because it may be a password.
 */
import { readFile, stat } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { checkName, type FencerBmc } from '@keelson/shared/model'
import { decodeText } from '@keelson/shared/text'
import { parseDocument } from 'yaml'

/** A BMC with its credentials. */
export interface Bmc extends FencerBmc {
  readonly url: URL
  readonly username: string
  readonly password: string
  readonly identifyBy: 'uuid' | 'serial'
  /** IPMI cipher suite. */
  readonly cipher: number
  /** For Redfish; undefined to trust the system's CAs. */
  readonly caFile: string | undefined
  readonly verifyTls: boolean
}

const KEYS = [
  'address',
  'username',
  'password',
  'identifyBy',
  'automatic',
  'delaySeconds',
  'cipher',
  'caFile',
  'verifyTls',
] as const

type Key = (typeof KEYS)[number]
type Mapping = Readonly<Record<string, unknown>>

const MAX_FILE_BYTES = 2 ** 20
const MAX_IPMI_PASSWORD_BYTES = 20

/** Reads a small text file; throws INVALID_ARGUMENT. */
export async function readTextFile(path: string): Promise<string> {
  try {
    const file = await stat(path)
    if (!file.isFile() || file.size > MAX_FILE_BYTES) throw new Error('not a file of at most 1 MiB')
    return decodeText(await readFile(path), path)
  } catch (cause) {
    throw new KeelsonError('INVALID_ARGUMENT', `cannot read ${path}`, { cause })
  }
}

/** Reads and validates the file; throws INVALID_ARGUMENT. */
export async function readConfig(path: string): Promise<readonly Bmc[]> {
  const text = await readTextFile(path)
  try {
    if ((await stat(path)).mode & 0o006) {
      throw new Error('all users have access to its passwords; run "chmod o= FILE"')
    }

    const { defaults, nodes } = mapping(parseYaml(text), 'the file', ['defaults', 'nodes'])
    const common = mapping(defaults || {}, 'defaults', KEYS)
    const bmcs = Object.entries(mapping(nodes, 'nodes')).map(([node, own]) => {
      checkName('node', node)
      return readBmc(node, { ...common, ...mapping(own, `nodes.${node}`, KEYS) }, dirname(path))
    })

    for (const [first, second] of Map.groupBy(bmcs, ({ address }) => address).values()) {
      if (second) throw new Error(`${first!.node} and ${second.node} have the same address`)
    }

    for (const file of new Set(bmcs.flatMap(({ caFile }) => caFile ?? []))) await readTextFile(file)
    return bmcs
  } catch (error) {
    throw new KeelsonError('INVALID_ARGUMENT', `${path}: ${(error as Error).message}`)
  }
}

function parseYaml(text: string): unknown {
  // Every scalar stays a string, so that a password such as 007 or 1e3 is not read as a number.
  const document = parseDocument(text, { schema: 'failsafe', logLevel: 'error' })
  const hint = 'quote values that contain special characters'
  const [problem] = [...document.errors, ...document.warnings]
  if (problem) {
    throw new Error(`invalid YAML at line ${problem.linePos?.[0].line} (${problem.code}); ${hint}`)
  }

  try {
    return document.toJS()
  } catch {
    throw new Error(`invalid YAML alias; ${hint}`)
  }
}

function mapping(value: unknown, where: string, keys?: readonly string[]): Mapping {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new Error(`${where} must be a YAML mapping`)
  }

  if (keys && Object.keys(value).some((key) => !keys.includes(key))) {
    throw new Error(`${where} has an unknown key; the keys are ${keys.join(', ')}`)
  }

  return value as Mapping
}

function readBmc(node: string, values: Mapping, directory: string): Bmc {
  function fail(key: Key, problem: string): never {
    throw new Error(`nodes.${node}.${key} ${problem}`)
  }

  function text(key: Key, fallback?: string): string {
    const value = values[key] || fallback
    if (value === undefined) fail(key, 'is missing')

    // Fence agents read one option per line.
    if (typeof value !== 'string' || /\p{Cc}/u.test(value)) fail(key, 'must be one line of text')
    return value
  }

  function choice<T extends string>(key: Key, fallback: T, other: T): T {
    const value = text(key, fallback)
    if (value !== fallback && value !== other) fail(key, `must be ${fallback} or ${other}`)
    return value as T
  }

  function integer(key: Key, fallback: number, minimum: number, maximum: number): number {
    const value = Number(text(key, String(fallback)))
    if (!Number.isInteger(value) || value < minimum || value > maximum) {
      fail(key, `must be a whole number from ${minimum} to ${maximum}`)
    }

    return value
  }

  const url = URL.parse(text('address'))
  if (!url || !isBmcUrl(url)) {
    fail('address', 'must be ipmi://HOST[:PORT] or redfish://HOST[:PORT]/redfish/v1/Systems/ID')
  }

  const password = text('password')
  if (url.protocol === 'ipmi:' && Buffer.byteLength(password) > MAX_IPMI_PASSWORD_BYTES) {
    fail('password', `is longer than the ${MAX_IPMI_PASSWORD_BYTES} bytes that IPMI allows`)
  }

  return {
    node,
    address: url.href,
    url,
    username: text('username'),
    password,
    identifyBy: choice('identifyBy', 'uuid', 'serial'),
    automatic: choice('automatic', 'true', 'false') === 'true',
    // Nodes that fail together go Offline a few seconds apart, and must all count for the limit.
    delaySeconds: integer('delaySeconds', 5, 5, 3_600),
    cipher: integer('cipher', 3, 1, 17),
    caFile: values.caFile ? resolve(directory, text('caFile')) : undefined,
    verifyTls: choice('verifyTls', 'true', 'false') === 'true',
  }
}

function isBmcUrl({
  hash,
  hostname,
  password,
  pathname,
  protocol,
  search,
  username,
}: URL): boolean {
  if (username || password || search || hash) return false
  if (!/^(\w[\w.-]*|\[[\da-f:]+\])$/.test(hostname)) return false
  if (protocol === 'ipmi:') return pathname === '' || pathname === '/'

  // One BMC can manage several systems.
  return protocol === 'redfish:' && /\/Systems\/[^/]+\/?$/i.test(pathname)
}
