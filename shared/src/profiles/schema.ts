/** Builds the JSON Schema of hardware profile files, published as hardware-profiles/schema.json. */
import type {
  HardwareProfileSpec,
  NodeReserve,
  ProfileBridge,
  ProfilePool,
} from '../model/index.ts'
import { DEVICE_FACTS, type FactKind, NODE_FACTS, ROLE_FACTS, type RoleDevices } from './facts.ts'

/** A JSON Schema, or a part of one. */
export type Schema = Readonly<Record<string, unknown>>

/** Version of the file format. */
export const API_VERSION = 'keelson.dev/v1alpha1'

const NAME = '[a-z0-9][a-z0-9-]{0,62}'
const SIZE = { type: ['integer', 'string'], pattern: '^[0-9.]+ ?[KMGTP]?i?B?$' }
const LABELS = { type: 'object', additionalProperties: { type: 'string' } }

function object(
  description: string,
  properties: Readonly<Record<string, Schema>>,
  required: readonly string[] = [],
): Schema {
  return { description, type: 'object', properties, required, additionalProperties: false }
}

/** For each kind of fact, the schema of a plain value and the extra keys of the object form. */
const SCHEMAS_BY_KIND: Readonly<
  Record<FactKind, { readonly plain: Schema; readonly full: Schema }>
> = {
  Number: {
    plain: { type: 'number', minimum: 0 },
    full: { min: { type: 'number' }, max: { type: 'number' } },
  },
  Bytes: { plain: SIZE, full: { min: SIZE, max: SIZE } },
  Text: {
    plain: { type: ['string', 'array'], items: { type: 'string' }, minItems: 1 },
    full: { min: { type: 'string', description: 'Lowest version.' } },
  },
  Boolean: { plain: { type: 'boolean' }, full: {} },
  Words: { plain: { type: ['string', 'array'], items: { type: 'string' }, minItems: 1 }, full: {} },
}

const TOLERANCE = {
  type: 'number',
  exclusiveMinimum: 0,
  maximum: 50,
  description: 'Allowed deviation from `is`, in percent.',
}

const SAME = { const: true, description: 'All devices must have the same value.' }
const SEVERITY = {
  enum: ['info', 'warn', 'block'],
  description:
    'Severity of a deviation: `warn` (the default), or `block` to prevent new placements.',
}

/** Selects the optional keys that an expectation may have. */
interface ExpectationUse {
  /** The expectation applies to every device in a list, so it may have `same`. */
  readonly ofMany?: boolean
  /** The expectation is under `expect`, so it may have `severity`. */
  readonly judged?: boolean
}

/** The schema of an expectation: a plain value or an object. Each keyword applies to one type. */
function expectationSchema(kind: FactKind, { judged, ofMany }: ExpectationUse): Schema {
  const { full, plain } = SCHEMAS_BY_KIND[kind]
  const isNumber = kind === 'Number' || kind === 'Bytes'
  return {
    ...plain,
    type: [plain.type, 'object'].flat(),
    properties: {
      is: plain,
      ...full,
      ...(isNumber && { tolerancePercent: TOLERANCE }),
      ...(ofMany && { same: SAME }),
      ...(judged && { severity: SEVERITY }),
    },
    minProperties: 1,
    additionalProperties: false,
  }
}

const definitions: Record<string, Schema> = {}

/** Returns a `$ref` to the expectation's schema, and adds its definition on first use. */
function expectationRef(kind: FactKind, use: ExpectationUse = {}): Schema {
  const name = `${use.judged ? 'expected' : 'matched'}${use.ofMany ? 'Devices' : ''}${kind}`
  definitions[name] ??= expectationSchema(kind, use)
  return { $ref: `#/$defs/${name}` }
}

/** What a role asks of a device. */
function roles(devices: RoleDevices, description: string): Schema {
  const fields = Object.entries<FactKind>(ROLE_FACTS[devices])
  const role = object(
    'All conditions must hold.',
    Object.fromEntries(fields.map(([field, kind]) => [field, expectationRef(kind)])),
  )

  return {
    description,
    type: 'object',
    patternProperties: { [`^${NAME}$`]: role },
    additionalProperties: false,
  }
}

/** The schema of a map from fact paths to expectations. */
function expectationMap(description: string, judged: boolean): Schema {
  const node = Object.entries(NODE_FACTS).map(([path, kind]) => [
    path,
    expectationRef(kind, { judged }),
  ])

  const devices = Object.entries(DEVICE_FACTS).flatMap(([list, fields]) =>
    deviceExpectations(fields, judged).map(([field, schema]) => [`${list}.${field}`, schema]),
  )

  const inRoles = Object.entries(ROLE_FACTS).flatMap(([list, fields]) =>
    deviceExpectations(fields, judged).map(([field, schema]) => [
      `^${list}\\.${NAME}\\.${field}$`,
      schema,
    ]),
  )

  return {
    description,
    type: 'object',
    properties: Object.fromEntries([...node, ...devices]),
    patternProperties: Object.fromEntries(inRoles),
    additionalProperties: false,
  }
}

function deviceExpectations(
  fields: Readonly<Record<string, FactKind>>,
  judged: boolean,
): readonly (readonly [string, Schema])[] {
  const facts = Object.entries(fields).map(
    ([field, kind]) => [field, expectationRef(kind, { judged, ofMany: true })] as const,
  )

  return [['count', expectationRef('Number', { judged })], ...facts]
}

const POOL: { readonly [K in keyof Required<ProfilePool>]: Schema } = {
  kind: { enum: ['LVM', 'LVM_THIN', 'ZFS', 'ZFS_THIN'] },
  disks: {
    type: 'string',
    description: "Role of the pool's disks; only empty disks are used.",
  },
  overcommitPercent: {
    type: 'integer',
    minimum: 100,
    maximum: 10_000,
    description: 'Overcommit limit of a thin pool.',
  },
  labels: LABELS,
}

const BRIDGE: { readonly [K in keyof Required<ProfileBridge>]: Schema } = {
  links: { type: 'string', description: "Role of the bridge's network ports." },
  labels: LABELS,
}

const RESERVE: { readonly [K in keyof Required<NodeReserve>]: Schema } = {
  cpus: { type: 'number', minimum: 0, description: 'Logical CPUs.' },
  memory: { ...SIZE, description: 'Memory, such as 16GiB.' },
}

const SPEC: { readonly [K in keyof Required<HardwareProfileSpec>]: Schema } = {
  description: { type: 'string', maxLength: 1_000, description: 'Human-readable description.' },
  extends: {
    type: 'string',
    pattern: `^${NAME}$`,
    description: 'Parent profile. Entries here override inherited ones of the same name.',
  },
  disks: roles('disks', 'Disk roles. A disk has every role whose conditions it meets.'),
  links: roles('links', 'Roles of network ports.'),
  match: expectationMap(
    'Conditions that identify nodes of this type. Omit them in a base profile.',
    false,
  ),
  expect: expectationMap("Expected hardware, checked whenever a node's hardware changes.", true),
  pools: {
    description: 'Storage pools by name; `profile apply` creates the missing ones.',
    type: 'object',
    patternProperties: { [`^${NAME}$`]: object('A pool.', POOL, ['kind', 'disks']) },
    additionalProperties: false,
  },
  bridges: {
    description: 'Open vSwitch bridges by name; `profile apply` creates the missing ones.',
    type: 'object',
    patternProperties: { '^[a-z0-9][a-z0-9-]{0,14}$': object('A bridge.', BRIDGE, ['links']) },
    additionalProperties: false,
  },
  labels: { ...LABELS, description: 'Labels that `profile apply` sets.' },
  switchLabels: {
    description:
      'Labels, such as the rack, that `profile apply` derives from LLDP switch names. The ' +
      'value is the text matched by `*`; `?` matches any one character.',
    type: 'object',
    additionalProperties: { type: 'string', pattern: '^[^*]*\\*[^*]*$' },
  },
  reserve: object('Resources reserved for the host system; VMs get the rest.', RESERVE, [
    'cpus',
    'memory',
  ]),
}

/** The schema of a whole file. */
export const FILE_SCHEMA: Schema = {
  $schema: 'https://json-schema.org/draft/2020-12/schema',
  title: 'Keelson hardware profile',
  ...object(
    'Expected hardware of one type of node. Facts use the paths and units of the hardware report.',
    {
      apiVersion: { const: API_VERSION },
      kind: { const: 'HardwareProfile' },
      metadata: object(
        'Identity.',
        { name: { type: 'string', pattern: `^${NAME}$`, maxLength: 63 }, labels: LABELS },
        ['name'],
      ),
      spec: object('Expected hardware of one type of node.', SPEC),
    },
    ['apiVersion', 'kind', 'metadata', 'spec'],
  ),
  $defs: definitions,
}
