/** Loads a managed app's definition, and renders its instances to Kubernetes objects and status. */
import { Environment } from '@marcbachmann/cel-js'
import { KeelsonError, suggestion } from '../errors/index.ts'
import { isMap } from '../model/index.ts'
import { credentialsRole } from './credentials-role.ts'
import { type Scope, ValueNotReady, type Variables, type VariableTypes } from './expressions.ts'
import { shortenObjectName, withFunctions } from './functions.ts'
import { type Monitoring, monitoringObjects } from './monitoring.ts'
import { createKeyring, formerUsers } from './passwords.ts'
import { type AppSchema, expandSchema, registerCelType, toCelValueWithDefaults } from './schema.ts'
import { createTemplates } from './template.ts'
import { parseYamlFile, type YamlDiagnostic } from './yaml-diagnostics.ts'

/** An object of Kubernetes that an app becomes. */
export interface AppObject {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: {
    readonly name: string
    readonly labels?: Readonly<Record<string, string>>
    readonly annotations?: Readonly<Record<string, string>>
    readonly finalizers?: readonly string[]
  }
  readonly [field: string]: unknown
}

/** One object of an app's kind, with what belongs to it. */
export interface Instance {
  readonly name: string
  readonly namespace: string
  /** Tells the app from earlier ones of its name; absent before it is created. */
  readonly uid?: string | undefined
  readonly spec: Readonly<Record<string, unknown>>
  /** It was created on the volume of a backup. */
  readonly isFromBackup?: boolean
  /** What it became and reads, as the API server has it, by the names that its file gives them. */
  readonly live: Readonly<Record<string, unknown>>
  /** Previously generated passwords; if omitted, new ones are generated. */
  readonly passwords: Readonly<Record<string, string>>
  /** The keys of `spec.users` when the passwords were stored. */
  readonly previousUsers?: readonly string[]
  /** What holds for all apps of a cluster, such as `clusterDomain`. */
  readonly platform?: Readonly<Record<string, unknown>>
}

/** What an instance becomes, and how it fares. */
export interface Rendered {
  /** By the names of the file. */
  readonly objects: ReadonlyMap<string, AppObject>
  /** JSON merge patches for existing objects that the app does not own. */
  readonly patches: readonly AppObject[]
  /** What others have to make before an object can be: "live.ca.data", by its name. */
  readonly waiting: ReadonlyMap<string, string>
  /** All passwords; those that are new have to be kept before anything is applied. */
  readonly passwords: Readonly<Record<string, string>>
  /** The keys of `spec.users`, to be stored with the passwords. */
  readonly users: readonly string[]
  /** Risks that do not keep the app from being ready. */
  readonly warnings: readonly string[]
  readonly isReady: boolean
  /** How far it is; may be empty. */
  readonly progress: string
  /** Names of what its users may see. */
  readonly secrets: readonly string[]
  readonly services: readonly string[]
  /** Absent unless the app backs itself up. */
  readonly backups: AppBackups | undefined
  /** What a backup to one of Keelson's targets saves. */
  readonly data: AppData
  /** What else is to be known at a glance; each may be empty. */
  readonly glance: Readonly<Record<AppRuntimeSummary, string>>
}

/** The section `backups` of a definition. */
export interface AppBackups {
  /** In cron format; may be empty. */
  readonly schedule: string
  /** Why the last attempt failed; empty if it did not. */
  readonly failure: string
}

/** The section `data` of a definition. */
export interface AppData {
  /** The claim from which the app can start; empty while it has none, and absent if it cannot. */
  readonly claim?: string
  /** The app keeps no data. */
  readonly stateless?: boolean
  /** Fields that replace those of the saved spec. */
  readonly spec?: Readonly<Record<string, unknown>>
  /** Passwords that are in use in place of the generated ones. */
  readonly passwords?: Readonly<Record<string, string>>
}

const SUMMARIES = [
  'archive',
  'lastBackup',
  'neededBy',
  'recoverableSince',
  'storage',
  'version',
] as const

/** The status fields that a definition gives as text. */
export type AppRuntimeSummary = (typeof SUMMARIES)[number]

/** The objects of one kind in the app's namespace that have all these labels. */
export interface Selection extends Pick<AppObject, 'apiVersion' | 'kind'> {
  readonly labels?: Readonly<Record<string, string>>
  /** Finalizers to remove, because their controller is deleted with the app. */
  readonly finalizers?: readonly string[]
}

const TEST_STATUSES: readonly unknown[] = ['Tested', 'Simulated', 'Untested']

/** An app that can be ordered. */
export interface App {
  readonly kind: string
  readonly plural: string
  /** What names of its objects begin with. */
  readonly prefix: string
  readonly description: string
  readonly shortNames: readonly string[]
  /** "Tested" with its real operator and servers, "Simulated" or "Untested"; may be empty. */
  readonly testStatus: string
  /** Fields of its spec. */
  readonly schema: AppSchema
  /** Spec that shows what it can do. */
  readonly example: Readonly<Record<string, unknown>>
  /** Objects of others that its templates look at, by name: they belong into `live`. */
  reads(instance: Instance): Readonly<Record<string, AppObject>>
  /** Raises INVALID_ARGUMENT for what the fields allow and the templates cannot take. */
  render(instance: Instance): Rendered
  /** Objects without an owner that are deleted with the app. */
  cleanup(instance: Pick<Instance, 'name' | 'namespace'>): readonly Selection[]
  /** The claim in which its operator finds restored data; undefined if there is none. */
  restoredClaim(instance: Pick<Instance, 'name' | 'namespace'>): AppObject['metadata'] | undefined
}

const REQUIRED = ['kind', 'plural', 'prefix', 'description', 'spec', 'objects', 'ready'] as const
const OPTIONAL = [
  'shortNames',
  'testStatus',
  'old',
  'rules',
  'values',
  'reads',
  'refusals',
  'patches',
  'progress',
  'show',
  'warnings',
  'backups',
  'data',
  'restoredClaim',
  'monitoring',
  'cleanup',
  'example',
] as const

type Source = Readonly<Record<(typeof REQUIRED)[number], unknown>> &
  Readonly<Partial<Record<(typeof OPTIONAL)[number], unknown>>>

/** Variables that do not depend on the spec or the cluster. */
const IDENTITY: VariableTypes = { name: 'string', tenant: 'string', labels: 'map<string, string>' }
/** Variables of all templates but `cleanup` and `restoredClaim`. */
const COMMON: VariableTypes = {
  ...IDENTITY,
  formerUsers: 'list<string>',
  isFromBackup: 'bool',
  live: 'map<string, dyn>',
  platform: 'map<string, dyn>',
  uid: 'string',
}

const OPTIONS = { homogeneousAggregateLiterals: false, enableOptionalTypes: true } as const

/**
 * Reads the file of an app. Raises INVALID_ARGUMENT, with a line of detail for each mistake that
 * begins with its place: "app.yaml:12:5: …".
 */
export function loadApp(text: string, file: string): App {
  const { content, refuse } = parseYamlFile(text, file)
  const source = content as Source
  refuse(mistakesOfKeys(source))

  const mistakes: YamlDiagnostic[] = []
  const app = build(source, mistakes)
  refuse(mistakes)
  return app
}

function mistakesOfKeys(source: Source): YamlDiagnostic[] {
  const known: readonly string[] = [...REQUIRED, ...OPTIONAL]
  const missing = REQUIRED.filter((key) => source[key] === undefined)
  return [
    ...missing.map((key) => ({ path: [], message: `"${key}" is missing` })),
    ...Object.keys(source).flatMap((key) =>
      known.includes(key) ? [] : { path: [key], message: `is not known${suggestion(key, known)}` },
    ),
  ]
}

function build(source: Source, mistakes: YamlDiagnostic[]): App {
  const { kind, plural, prefix } = source as Readonly<Record<'kind' | 'plural' | 'prefix', string>>
  const rules = source.rules ? { 'x-kubernetes-validations': source.rules } : {}
  const inFields: YamlDiagnostic[] = []
  const whole = { properties: source.spec, old: source.old, ...rules }
  const schema = expandSchema(whole, ['spec'], inFields)

  // Fields stand in `spec` itself.
  for (const { message, path } of inFields) {
    mistakes.push({ message, path: path.filter((_, at) => at !== 1) })
  }

  // One render goes from start to end without a pause, so its passwords can live here.
  let keyring = createKeyring({})
  const password = (name: string) => keyring.get(name)
  const typed = withFunctions(new Environment(OPTIONS), password)
  typed.registerVariable('spec', registerCelType(schema, 'Spec', typed))

  const untyped = new Environment({ ...OPTIONS, unlistedVariablesAreDyn: true })
  const templates = createTemplates(typed, withFunctions(untyped, password))

  let types = COMMON
  const values = Object.entries((source.values ?? {}) as Scope).map(([name, value]) => {
    const render = templates.variable(toCelValueWithDefaults(value), ['values', name], types)
    types = { ...types, [name]: 'dyn' }
    return [name, render] as const
  })

  const reads = templates.tree(source.reads ?? {}, ['reads'], types)
  const refusals = templates.tree(source.refusals ?? [], ['refusals'], types)
  const objects = templates.entries(source.objects, ['objects'], types)
  const patches = templates.tree(source.patches ?? [], ['patches'], types)
  const ready = templates.expression(String(source.ready), ['ready'], types)
  const progress = templates.tree(source.progress ?? '', ['progress'], types)
  const show = templates.tree(source.show ?? {}, ['show'], types)
  const warnings = templates.tree(source.warnings ?? [], ['warnings'], types)
  const backups = templates.tree(source.backups ?? {}, ['backups'], types)
  const data = templates.tree(source.data ?? {}, ['data'], types)
  const restoredClaim = templates.tree(source.restoredClaim, ['restoredClaim'], IDENTITY)
  const monitoring = templates.tree(source.monitoring, ['monitoring'], types)
  const cleanup = templates.tree(source.cleanup ?? [], ['cleanup'], IDENTITY)
  mistakes.push(...templates.mistakes)

  if (
    source.restoredClaim === undefined &&
    JSON.stringify(source.data ?? {}).includes('"claim":')
  ) {
    mistakes.push({ path: ['data'], message: 'a saved claim needs "restoredClaim"' })
  }

  if (source.testStatus !== undefined && !TEST_STATUSES.includes(source.testStatus)) {
    mistakes.push({ path: ['testStatus'], message: `must be one of ${TEST_STATUSES.join(', ')}` })
  }

  const identityOf = ({ name, namespace }: Pick<Instance, 'name' | 'namespace'>) => ({
    name: `${prefix}${name}`,
    tenant: namespace,
    labels: labelsOf(kind, name),
  })

  function variablesOf(instance: Instance): Variables {
    const { live, passwords, platform = {}, previousUsers = [], spec, uid = '' } = instance
    keyring = createKeyring(passwords)
    const variables = new Map<string, unknown>(
      Object.entries({
        ...identityOf(instance),
        formerUsers: formerUsers(passwords, previousUsers, usersOf(instance)),
        isFromBackup: instance.isFromBackup ?? false,
        live: toCelValueWithDefaults(live),
        platform: toCelValueWithDefaults(platform),
        spec: toCelValueWithDefaults(spec, schema),
        uid,
      }),
    )

    for (const [key, render] of values) variables.set(key, render(variables))
    return variables
  }

  return {
    kind,
    plural,
    prefix,
    schema,
    description: String(source.description),
    shortNames: (source.shortNames ?? []) as readonly string[],
    testStatus: String(source.testStatus ?? ''),
    example: (source.example ?? {}) as Scope,
    cleanup: (instance) => cleanup(identityOf(instance)) as readonly Selection[],
    restoredClaim: (instance) =>
      restoredClaim(identityOf(instance)) as AppObject['metadata'] | undefined,
    reads: (instance) =>
      orRefuse(() => reads(variablesOf(instance)) as Readonly<Record<string, AppObject>>),
    render: (instance) =>
      orRefuse(() => {
        const variables = variablesOf(instance)
        const [refusal] = refusals(variables) as readonly string[]
        if (refusal) throw new Error(refusal)

        const labels = labelsOf(kind, instance.name)
        const made = objects(variables)
        const shown = show(variables) as Partial<
          Readonly<
            Record<'secrets' | 'services', readonly string[]> & Record<AppRuntimeSummary, string>
          >
        >

        const { secrets = [] } = shown
        const glance = Object.fromEntries(SUMMARIES.map((field) => [field, shown[field] ?? '']))
        const saving = backups(variables) as Partial<AppBackups>
        const section = monitoring(variables) as Monitoring | undefined
        const all = [...made, ...standardObjects(kind, instance, secrets, section)]
        const users = usersOf(instance)
        const removed = (instance.previousUsers ?? []).filter((user) => !users.includes(user))
        const finals = all.flatMap(([id, object]) =>
          object instanceof ValueNotReady
            ? []
            : [[id, finished(object, instance, labels, id)] as const],
        )

        checkNames(finals)
        return {
          objects: new Map(finals),
          patches: orElse([], () => patches(variables) as readonly AppObject[]),
          waiting: new Map(
            all.flatMap(([id, object]) =>
              object instanceof ValueNotReady ? [[id, object.message] as const] : [],
            ),
          ),
          isReady: orElse(false, () => ready(variables) === true),
          progress: orElse('', () => String(progress(variables))),
          warnings: orElse([], () => warnings(variables) as readonly string[]),
          passwords: keyring.finish(removed),
          users,
          secrets,
          services: shown.services ?? [],
          backups: 'schedule' in saving ? { schedule: '', failure: '', ...saving } : undefined,
          data: data(variables) as AppData,
          glance: glance as Rendered['glance'],
        }
      }),
  }
}

function usersOf({ spec }: Instance): string[] {
  return isMap(spec.users) ? Object.keys(spec.users) : []
}

/** The objects that every app has without a template. */
function standardObjects(
  kind: string,
  { name, namespace, platform = {} }: Instance,
  secrets: readonly string[],
  section: Monitoring | undefined,
): [string, object][] {
  const objectName = `${name}.${kind.toLowerCase()}.app`
  const role = credentialsRole(objectName, secrets, (platform.tenants ?? []) as readonly string[])
  if (!section || !platform.monitoring) return role

  const grafana = (platform.tenant as Readonly<Record<string, string>> | undefined)?.monitoring
  return [...role, ...monitoringObjects(section, { grafana, kind, name, namespace, objectName })]
}

function orRefuse<T>(work: () => T): T {
  try {
    return work()
  } catch (cause) {
    throw new KeelsonError('INVALID_ARGUMENT', (cause as Error).message, { cause })
  }
}

function orElse<T>(otherwise: T, work: () => T): T {
  try {
    return work()
  } catch (error) {
    if (error instanceof ValueNotReady) return otherwise
    throw error
  }
}

/** Label with the kind of app that an object belongs to. */
export const APP_KIND = 'apps.cozystack.io/application.kind'
/** Label with its name. */
export const APP_NAME = 'apps.cozystack.io/application.name'
/** Annotation with the name that the app's file gives an object. */
export const OBJECT_ID = 'apps.keelson.io/object'

function labelsOf(kind: string, name: string): Readonly<Record<string, string>> {
  return { [APP_KIND]: kind, [APP_NAME]: name }
}

/** An object as it is applied. */
function finished(
  object: unknown,
  { namespace }: Instance,
  common: Readonly<Record<string, string>>,
  id: string,
): AppObject {
  const { metadata, stringData, ...rest } = object as AppObject & { readonly stringData?: Scope }
  const labels = { ...common, ...metadata.labels }
  const annotations = { ...metadata.annotations, [OBJECT_ID]: id }
  return {
    ...rest,
    // What leaves `stringData` stays in the Secret for ever; what leaves `data` goes.
    ...(stringData && { data: encoded(stringData) }),
    metadata: {
      ...metadata,
      name: shortenObjectName(metadata.name),
      namespace,
      labels,
      annotations,
    },
  } as AppObject
}

/** Users "Ann" and "ann" would be one object that changes for ever. */
function checkNames(objects: readonly (readonly [string, AppObject])[]): void {
  const ids = new Map<string, string>()
  for (const [id, { apiVersion, kind, metadata }] of objects) {
    const whole = `${apiVersion} ${kind} ${metadata.name}`
    const other = ids.get(whole)
    if (other) throw new Error(`${other} and ${id} would both be the ${kind} "${metadata.name}"`)

    ids.set(whole, id)
  }
}

function encoded(texts: Scope): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(texts).map(([key, text]) => [key, Buffer.from(String(text)).toString('base64')]),
  )
}
