/** The custom CEL functions available in app templates. */
import { createHash } from 'node:crypto'
import { type Environment, Optional } from '@marcbachmann/cel-js'
import { isMap } from '../model/index.ts'
import { archiveFailure, archiveName, archiveSearch, imageMajor, searchResult } from './barman.ts'
import { cidrsOverlap, ipVersion } from './cidr.ts'
import { containerResources, hasLimits } from './presets.ts'
import { parseQuantity } from './quantity.ts'
import { celToJson } from './template.ts'

/** Adds the functions; `password` gives the one of a name, the same as long as the app lives. */
export function withFunctions(
  environment: Environment,
  password: (name: string) => string,
): Environment {
  return environment
    .registerFunction('password(string): string', password)
    .registerFunction('given(dyn): optional<dyn>', (value) =>
      isEmpty(value) ? Optional.none() : Optional.of(value),
    )
    .registerFunction('sizing(dyn, string): dyn', (own, preset) => containerResources(own, preset))
    .registerFunction('hasLimits(dyn, dyn): bool', hasLimits)
    .registerFunction('bytesOf(dyn): int', (quantity) =>
      BigInt(Math.floor(parseQuantity(String(quantity)))),
    )
    .registerFunction('kebab(string): string', kebab)
    .registerFunction('json(dyn): string', (value) => JSON.stringify(celToJson(value)))
    .registerFunction('merged(dyn, dyn): dyn', deepMergeMaps)
    .registerFunction('base64(string): string', (text) => Buffer.from(text).toString('base64'))
    .registerFunction('fromBase64(string): string', (text) =>
      Buffer.from(text, 'base64').toString(),
    )
    .registerFunction('sha256(string): string', (text) =>
      createHash('sha256').update(text).digest('hex'),
    )
    .registerFunction('range(int): list<int>', (count) =>
      Array.from({ length: Number(count) }, (_, index) => BigInt(index)),
    )
    .registerFunction('min(int, int): int', (a, b) => BigInt(Math.min(Number(a), Number(b))))
    .registerFunction('max(int, int): int', (a, b) => BigInt(Math.max(Number(a), Number(b))))
    .registerFunction('lines(list<string>): string', (all) => all.join('\n'))
    .registerFunction('sqlText(string): string', (text) => `'${text.replaceAll("'", "''")}'`)
    .registerFunction('sqlName(string): string', (name) => `"${name.replaceAll('"', '""')}"`)
    .registerFunction('word(string): string', oneWord)
    .registerFunction('fqdn(string, string, string): string', fqdn)
    .registerFunction('ipVersion(string): int', (text) => BigInt(ipVersion(text)))
    .registerFunction('cidrsOverlap(string, string): bool', cidrsOverlap)
    .registerFunction('failedRun(dyn): string', failedRun)
    .registerFunction('imageMajor(dyn): int', imageMajor)
    .registerFunction('archiveName(dyn, string, int, string): string', archiveName)
    .registerFunction('archiveFailure(dyn): string', archiveFailure)
    .registerFunction('archiveSearch(dyn): dyn', (search) =>
      archiveSearch(celToJson(search) as Parameters<typeof archiveSearch>[0]),
    )
    .registerFunction('searchResult(dyn): dyn', searchResult)
}

interface CronJob {
  readonly status?: {
    readonly active?: readonly object[]
    readonly lastScheduleTime?: string
    readonly lastSuccessfulTime?: string
  }
}

/** Names a CronJob's last run if that has ended without success; otherwise empty. */
function failedRun({ status = {} }: CronJob): string {
  const { active = [], lastScheduleTime = '', lastSuccessfulTime = '' } = status
  const hasFailed = active.length === 0 && lastScheduleTime > lastSuccessfulTime
  return hasFailed ? `the run of ${lastScheduleTime} has not succeeded` : ''
}

function isEmpty(value: unknown): boolean {
  if (value === '' || value === null || value === undefined) return true
  return typeof value === 'object' && Object.keys(value).length === 0
}

/** The first with what the second has, map by map; lists and all else are replaced as a whole. */
export function deepMergeMaps(under: unknown, over: unknown): unknown {
  if (!isMap(under) || !isMap(over)) return over

  const result = { ...under }
  for (const [key, value] of Object.entries(over)) {
    result[key] = key in under ? deepMergeMaps(under[key], value) : value
  }

  return result
}

/** "testResults" as "test-results", for names of objects. */
function kebab(text: string): string {
  const name = text
    .replaceAll(/([a-z0-9])([A-Z])/g, '$1-$2')
    .replaceAll(/[^A-Za-z0-9.]+/g, '-')
    .toLowerCase()
  if (!/^\.|[.-]$|\.[.-]|-\./.test(name)) return name

  // Kubernetes would refuse it. The hash keeps apart names that differ only in dropped characters.
  const hash = createHash('sha256').update(text).digest('hex').slice(0, 8)
  return [...name.split(/[.-]/).filter(Boolean), hash].join('-')
}

/** A name of more than 253 characters, which Kubernetes would refuse, ends in its hash instead. */
export function shortenObjectName(name: string): string {
  if (name.length <= 253) return name
  return name.slice(0, 200) + createHash('sha256').update(name).digest('hex').slice(0, 16)
}

/** Completes the name of a Service, for servers whose resolver ignores the DNS search path. */
function fqdn(host: string, namespace: string, clusterDomain: string): string {
  if (host.includes(':')) return host.startsWith('[') ? host : `[${host}]`

  const [, second, ...rest] = host.split('.')
  if (second === undefined) return `${host}.${namespace}.svc.${clusterDomain}`
  if (host.endsWith('.svc')) return `${host}.${clusterDomain}`

  const last = rest.at(-1) ?? second
  return last === namespace || last.startsWith('tenant-') ? `${host}.svc.${clusterDomain}` : host
}

/** For files where blanks and line ends begin something new, such as haproxy.cfg. */
function oneWord(text: string): string {
  if (/^[^\s"'\\#$]+$/.test(text)) return text
  throw new RangeError(`"${text}" has to be one word without quotes`)
}
