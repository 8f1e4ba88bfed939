/**
 * Admission warnings for fields that have no effect. The CRDs preserve such fields, so kubectl
 * would otherwise say nothing. The API server evaluates the rules without the layer and never
 * refuses; a rule that cannot be evaluated is skipped.
 */
import type { KubeObject } from '../../api-server/index.ts'
import type { InstallManifest } from '../installed/index.ts'
import type { Schema } from './definition.ts'
import { admissionPolicy } from './policy.ts'

/** How descriptions of fields begin that only older manifests have. */
const IDLE = 'Does nothing'
/** The API server drops messages of more than 5 KiB. */
const MOST_CHARACTERS = 1_500

type Definition = KubeObject & {
  readonly spec: {
    readonly group: string
    readonly names: { readonly plural: string }
    readonly versions: readonly { readonly schema: { readonly openAPIV3Schema: Schema } }[]
  }
}

/**
 * The policy `keelson-fields-NAME`, which warns of fields of the kinds with these definitions. The
 * layer may write only the policies that `rbac-tenants.yaml` names.
 */
export function fieldWarnings(
  name: string,
  definitions: readonly KubeObject[],
): readonly InstallManifest[] {
  const kinds = (definitions as readonly Definition[]).map(({ spec }) => spec)
  const resourceRules = kinds.map(({ group, names }) => ({
    apiGroups: [group],
    apiVersions: ['*'],
    resources: [names.plural],
    operations: ['CREATE', 'UPDATE'],
  }))

  const expressions = kinds.flatMap(({ names, versions }) => {
    const spec = versions[0]!.schema.openAPIV3Schema.properties?.spec ?? {}
    return notesOn(spec, 'dyn(object).spec', "'spec'", 1).map(
      (notes) => `request.resource.resource == ${JSON.stringify(names.plural)} ? ${notes} : ''`,
    )
  })

  // Reading an expression takes the API server longer than twice the time for twice the length.
  const parts = expressions.map((expression, at) => ({ name: `part${at}`, expression }))

  const all = parts.map((part) => `variables.${part.name}`)
  const text = `variables.notes.substring(2).replace('\\n', ' ')`
  return admissionPolicy(`keelson-fields-${name}`, 'Warn', {
    failurePolicy: 'Ignore',
    matchConstraints: { resourceRules },
    // Controllers change labels and finalizers, and read no warnings.
    matchConditions: [
      { name: 'new', expression: 'oldObject == null || dyn(object).spec != dyn(oldObject).spec' },
    ],
    variables: [...parts, { name: 'notes', expression: `[${all.join(', ')}].join()` }],
    validations: [
      {
        expression: "variables.notes == ''",
        messageExpression:
          `size(variables.notes) <= ${MOST_CHARACTERS} ? ${text} : ` +
          `${text}.substring(0, ${MOST_CHARACTERS - 2}) + '…'`,
      },
    ],
  })
}

/**
 * CEL for what is to be said of a value: texts with "; " before each note, one for each object in
 * the schema. `path` is CEL for the way to the value. Variables end with the depth, so that none
 * hides another.
 */
function notesOn(schema: Schema, value: string, path: string, depth: number): readonly string[] {
  const { additionalProperties, items, properties } = schema
  const one = `x${depth}`
  const forEach = (inner: readonly string[]) =>
    inner.map((notes) => `${value}.map(${one}, ${notes}).join()`)
  if (items && additionalProperties) {
    return Object.entries({ list: { items }, map: { additionalProperties } }).flatMap(
      ([type, form]) =>
        notesOn(form, value, path, depth).map(
          (notes) => `(type(${value}) == ${type} ? ${notes} : '')`,
        ),
    )
  }

  if (items) return forEach(notesOn(items, one, `${path} + '[]'`, depth + 1))

  if (additionalProperties) {
    const place = `${path} + '.' + ${one}`
    return forEach(notesOn(additionalProperties, `${value}[${one}]`, place, depth + 1))
  }

  if (!properties) return []

  const names = Object.keys(properties)
  const idle = names.filter((name) => properties[name]!.description?.startsWith(IDLE))
  const known = names.filter((name) => !idle.includes(name))
  const problem =
    `${one} in ${JSON.stringify(idle)} ? ' does nothing' : ` +
    `' is not known' + ${suggestionFor(one, known)}`

  const here =
    `${value}.filter(${one}, !(${one} in ${JSON.stringify(known)}))` +
    `.map(${one}, '; ' + ${path} + '.' + ${one} + (${problem})).join()`

  const below = known.flatMap((name) => {
    const key = JSON.stringify(name)
    const place = `${path} + ${JSON.stringify(`.${name}`)}`
    return notesOn(properties[name]!, `${value}[${key}]`, place, depth + 1).map(
      (notes) => `(${key} in ${value} ? ${notes} : '')`,
    )
  })

  return [here, ...below]
}

/**
 * CEL that suggests a similar known name. It cannot compute an edit distance, but a single typo
 * leaves the first or second half of a name intact.
 */
function suggestionFor(word: string, known: readonly string[]): string {
  const halves = known.map((name) => {
    const [lower, middle] = [name.toLowerCase(), Math.ceil(name.length / 2)]
    return [name, lower.slice(0, middle), lower.slice(middle)]
  })

  const isNear =
    `size(${word}) <= size(n[0]) + 2 && size(n[0]) <= size(${word}) + 2 && ` +
    `(${word}.lowerAscii().startsWith(n[1]) || ${word}.lowerAscii().endsWith(n[2]))`

  const near = `[${JSON.stringify(halves)}.filter(n, ${isNear})]`
  return `${near}.map(n, size(n) > 0 ? '; did you mean "' + n[0][0] + '"?' : '').join()`
}
