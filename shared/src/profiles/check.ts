/** Validates hardware profiles against their schema, and reports all errors at once. */
import type { OutputUnit, Validator } from '@cfworker/json-schema'
import { KeelsonError, suggestion } from '../errors/index.ts'
import {
  checkLabelKey,
  checkLabels,
  formatSize,
  type HardwareProfileSpec,
  parseSize,
} from '../model/index.ts'
import { describeExpectation, normalizeExpectation } from './expectation.ts'
import { findFact } from './facts.ts'
import { API_VERSION, FILE_SCHEMA, type Schema } from './schema.ts'

/** Far more than is needed to describe a node's components. */
const LARGEST_PROFILE_BYTES = 64 * 1024
/** Maximum errors reported at once. */
const MOST_MISTAKES = 20

/** A profile as a file has it. */
export interface ProfileFile {
  readonly name: string
  readonly labels: Readonly<Record<string, string>>
  readonly spec: HardwareProfileSpec
}

/** `value` as the spec of a profile; INVALID_ARGUMENT with every mistake. */
export async function checkProfileSpec(value: unknown): Promise<HardwareProfileSpec> {
  checkSize(value, 'the spec')
  const document = profileDocument({ name: 'any', labels: {}, spec: value as HardwareProfileSpec })
  await validate(document, 'the spec is not a valid hardware profile')
  return checkWords(document.spec)
}

/**
 * The profile that the value of a YAML file is; INVALID_ARGUMENT with every mistake. `source` names
 * the file.
 */
export async function checkProfileFile(document: unknown, source: string): Promise<ProfileFile> {
  checkSize(document, source)
  await validate(document, `${source} is not a hardware profile`)
  const { metadata, spec } = document as ReturnType<typeof profileDocument>
  return { name: metadata.name, labels: checkLabels(metadata.labels ?? {}), spec: checkWords(spec) }
}

/** Checking takes time, and every list of profiles has all of each. */
function checkSize(value: unknown, subject: string): void {
  const bytes = Buffer.byteLength(JSON.stringify(value) ?? '')
  if (bytes > LARGEST_PROFILE_BYTES) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `${subject} has ${formatSize(bytes)}, but a hardware profile is limited to ${formatSize(LARGEST_PROFILE_BYTES)}`,
    )
  }
}

/** What no schema says: labels are labels, and sizes can be read. */
function checkWords(spec: HardwareProfileSpec): HardwareProfileSpec {
  const {
    bridges = {},
    disks = {},
    expect = {},
    labels = {},
    match = {},
    pools = {},
    reserve,
  } = spec

  for (const key of Object.keys(spec.switchLabels ?? {})) checkLabelKey(key)
  const made = [...Object.values(pools), ...Object.values(bridges)]
  for (const set of [labels, ...made.map((one) => one.labels ?? {})]) checkLabels(set)
  const roles = Object.values(disks).map(({ sizeBytes }) => sizeBytes)
  const facts = Object.entries({ ...match, ...expect }).flatMap(([path, expectation]) =>
    findFact(path)?.kind === 'Bytes' ? [expectation] : [],
  )

  for (const expectation of [...roles, ...facts]) {
    if (expectation) describeExpectation('Bytes', normalizeExpectation(expectation))
  }

  if (reserve) parseSize(reserve.memory)
  return spec
}

/** The profile as a file has it. */
export function profileDocument({ labels, name, spec }: ProfileFile) {
  const labelled: { readonly labels?: ProfileFile['labels'] } =
    Object.keys(labels).length > 0 ? { labels } : {}

  return {
    apiVersion: API_VERSION,
    kind: 'HardwareProfile',
    metadata: { name, ...labelled },
    spec,
  }
}

/** Made when it is needed: most processes never check a profile. */
let validator: Promise<Validator> | undefined

async function createValidator(): Promise<Validator> {
  const { Validator } = await import('@cfworker/json-schema')
  return new Validator(FILE_SCHEMA, { shortCircuit: false })
}

async function validate(document: unknown, complaint: string): Promise<void> {
  validator ??= createValidator()
  const { errors, valid } = (await validator).validate(document)
  if (valid) return

  const mistakes = errors.flatMap(describe)
  const details = mistakes.slice(0, MOST_MISTAKES)
  const others = mistakes.length - details.length
  if (others > 0) details.push(`… and ${others} more`)
  throw new KeelsonError('INVALID_ARGUMENT', complaint, { details })
}

/** These keywords only indicate a nested error, which is reported separately. */
const ABOUT_PARTS: ReadonlySet<string> = new Set([
  '$ref',
  'properties',
  'patternProperties',
  'items',
  'false',
])

function describe({ error, instanceLocation, keyword, keywordLocation }: OutputUnit): string[] {
  if (ABOUT_PARTS.has(keyword)) return []

  const path = instanceLocation.replace(/^#\/?/, '').split('/').join(' → ')
  const say = (problem: string) => [path === '' ? problem : `${path}: ${problem}`]
  if (keyword === 'additionalProperties') {
    const { additionalProperties, properties = {} } = schemaAt(keywordLocation)
    const [, key = ''] = /^Property "(.*)" does not match/s.exec(error) ?? []
    return additionalProperties === false
      ? say(`"${key}" is not known${suggestion(key, Object.keys(properties))}`)
      : []
  }

  if (keyword === 'enum') {
    return say(`must be any of ${JSON.stringify(schemaAt(keywordLocation).enum)}.`)
  }

  if (keyword === 'type') {
    const expected = error.slice(error.indexOf('Expected ')).match(/\b\w+(?=")/g) ?? []
    return say(`must be ${expected.map((type) => TYPES[type] ?? type).join(' or ')}`)
  }

  return say(
    error
      .replace(/^Instance does not have required property (".*")\.$/s, '$1 is missing')
      .replace(/^Instance does not match /, 'must be '),
  )
}

const TYPES: Readonly<Record<string, string>> = {
  object: 'a mapping',
  array: 'a list',
  string: 'a text',
  number: 'a number',
  integer: 'a whole number',
  boolean: 'true or false',
}

type ObjectSchema = Schema & {
  readonly properties?: Schema
  readonly additionalProperties?: unknown
}

/** The part of the schema that a keyword stands in. */
function schemaAt(keywordLocation: string): ObjectSchema {
  const steps = keywordLocation.split('/').slice(1, -1)
  return steps.reduce<Schema>((schema, step) => {
    const key = decodeURIComponent(step).replaceAll('~1', '/').replaceAll('~0', '~')
    const next = schema[key]
    return typeof next === 'string' ? schemaAt(`${next}/`) : (next as Schema)
  }, FILE_SCHEMA)
}
